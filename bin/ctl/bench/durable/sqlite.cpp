// Works on new files beside the named one, which is never opened.
#include <sqlite3.h>

#include <filesystem>
#include <random>

#include "ctl/bench/durable/database.hpp"
#include "ctl/bench/durable/interrupt.hpp"

namespace shardbusctl::bench {
namespace {

class SqliteBench final : public BenchDatabase {
 public:
  explicit SqliteBench(std::string path) : path_(std::move(path)) {}

  [[nodiscard]] std::string url() const override { return "sqlite:" + path_; }
  bool syncs() override { return true; }  // the store has no other mode

  void prepare_baseline(const BaselineShape& shape) override {
    entities_ = shape.entities;
    sqlite3* opened = nullptr;
    const int code = sqlite3_open(baseline_path().c_str(), &opened);
    database_.reset(opened);
    check(code == SQLITE_OK);
    const std::string tables =
        "PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL;"
        "CREATE TABLE counters (id INTEGER PRIMARY KEY, total INTEGER);"
        "CREATE TABLE leases (shard INTEGER PRIMARY KEY, epoch INTEGER);" +
        fill("counters", shape.entities) + fill("leases", BaselineShape::kLeases);
    check(sqlite3_exec(opened, tables.c_str(), nullptr, nullptr, nullptr) == SQLITE_OK);
    std::string write = "UPDATE counters SET total = total + 1 WHERE id = ?1";
    if (shape.fenced)
      write += " AND EXISTS (SELECT 1 FROM leases WHERE epoch = 1 AND shard = ?1 % " +
               std::to_string(BaselineShape::kLeases) + ")";
    sqlite3_stmt* prepared = nullptr;
    check(sqlite3_prepare_v2(opened, write.c_str(), -1, &prepared, nullptr) == SQLITE_OK);
    write_.reset(prepared);
  }

  void run_baseline(std::chrono::nanoseconds duration, WriteTimes& times) override {
    const auto start = WriteTimes::Clock::now();
    auto now = start;
    while (now < start + duration) {
      fail_if_interrupted();
      sqlite3_bind_int(write_.get(), 1, static_cast<int>(random_() % entities_));
      check(sqlite3_step(write_.get()) == SQLITE_DONE && sqlite3_changes(database_.get()) == 1);
      sqlite3_reset(write_.get());
      const auto sent = std::exchange(now, WriteTimes::Clock::now());
      times.add(now - sent);
    }
    times.wall += now - start;
  }

  void remove_baseline() override {
    write_.reset();
    database_.reset();
    remove_files(baseline_path());
  }
  void remove_cluster() override { remove_files(path_); }

 private:
  static std::string fill(const std::string& table, std::uint32_t rows) {
    return "WITH RECURSIVE n(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n LIMIT " +
           std::to_string(rows) + ") INSERT INTO " + table + " SELECT i, 1 FROM n;";
  }
  static void remove_files(const std::string& path) {
    for (const char* suffix : {"", "-wal", "-shm", "-journal"}) {
      std::error_code error;
      if (std::filesystem::exists(path + suffix, error) &&
          !std::filesystem::remove(path + suffix, error))
        fail(Exit::failed, path + suffix + ": " + error.message());
    }
  }
  [[nodiscard]] std::string baseline_path() const { return path_ + "_baseline"; }
  void check(bool ok) const {
    if (!ok) fail(Exit::failed, baseline_path() + ": " + sqlite3_errmsg(database_.get()));
  }

  std::string path_;
  std::uint32_t entities_ = 1;
  std::minstd_rand random_;
  std::unique_ptr<sqlite3, int (*)(sqlite3*)> database_{nullptr, &sqlite3_close};
  std::unique_ptr<sqlite3_stmt, int (*)(sqlite3_stmt*)> write_{nullptr, &sqlite3_finalize};
};

}  // namespace

std::unique_ptr<BenchDatabase> sqlite_bench_database(const std::string& url,
                                                     const std::string& cluster) {
  return std::make_unique<SqliteBench>(
      std::filesystem::absolute(url.substr(url.find(':') + 1) + "." + cluster));
}

}  // namespace shardbusctl::bench
