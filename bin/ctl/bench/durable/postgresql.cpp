// The baseline uses libpq alone, on tables of its own, and drives all connections from one thread.
#include <libpq-fe.h>
#include <poll.h>

#include <random>
#include <vector>

#include "ctl/bench/durable/database.hpp"
#include "ctl/bench/durable/interrupt.hpp"

namespace shardbusctl::bench {
namespace {

class PlainConnection {
 public:
  // The store has opened this URL before, so libpq has no reason to quote it in an error.
  explicit PlainConnection(const std::string& url) {
    const std::array<const char*, 4> keys{"connect_timeout", "target_session_attrs", "dbname",
                                          nullptr};
    const std::array<const char*, 4> values{"10", "read-write", url.c_str(), nullptr};
    connection_.reset(PQconnectdbParams(keys.data(), values.data(), 1));
    check(PQstatus(connection_.get()) == CONNECTION_OK);
    run("SET client_min_messages = error");
    // As the store does.
    if (run("SHOW synchronous_commit") == "off") run("SET synchronous_commit = on");
  }

  // Gives the first value of the result, if any.
  std::string run(const std::string& sql) {
    const Rows rows = checked(PQexec(connection_.get(), sql.c_str()));
    return PQntuples(rows.get()) > 0 ? PQgetvalue(rows.get(), 0, 0) : "";
  }
  void prepare(const std::string& sql) {
    checked(PQprepare(connection_.get(), "write", sql.c_str(), 1, nullptr));
  }
  void begin_write(std::uint64_t key) {
    const std::string text = std::to_string(key);
    const char* value = text.c_str();
    sent_ = WriteTimes::Clock::now();
    check(PQsendQueryPrepared(connection_.get(), "write", 1, &value, nullptr, nullptr, 0) == 1);
  }
  void end_write(WriteTimes& times) {
    check(PQconsumeInput(connection_.get()) == 1);
    while (PGresult* result = PQgetResult(connection_.get())) {
      if (std::string_view(PQcmdTuples(checked(result).get())) != "1")
        fail(Exit::not_met, "a write of the baseline changed no row");
    }
    times.add(WriteTimes::Clock::now() - sent_);
  }
  [[nodiscard]] int socket() const { return PQsocket(connection_.get()); }

 private:
  using Rows = std::unique_ptr<PGresult, void (*)(PGresult*)>;

  Rows checked(PGresult* result) {
    Rows rows(result, &PQclear);
    check(PQresultStatus(result) == PGRES_COMMAND_OK || PQresultStatus(result) == PGRES_TUPLES_OK);
    return rows;
  }
  void check(bool ok) const {
    if (ok) return;
    const std::string text = PQerrorMessage(connection_.get());
    fail(Exit::failed, "PostgreSQL: " + text.substr(0, text.find('\n')));
  }

  std::unique_ptr<PGconn, void (*)(PGconn*)> connection_{nullptr, &PQfinish};
  WriteTimes::Clock::time_point sent_{};
};

class PostgresqlBench final : public BenchDatabase {
 public:
  PostgresqlBench(std::string url, std::string cluster)
      : url_(std::move(url)), cluster_(std::move(cluster)) {}

  [[nodiscard]] std::string url() const override { return url_; }
  bool syncs() override { return PlainConnection(url_).run("SHOW fsync") == "on"; }

  void prepare_baseline(const BaselineShape& shape) override {
    entities_ = shape.entities;
    const std::string shards = std::to_string(BaselineShape::kLeases);
    PlainConnection(url_).run(create(counters(), "total", std::to_string(entities_)) +
                              create(leases(), "epoch", shards));
    std::string write = "UPDATE " + counters() + " SET total = total + 1 WHERE id = $1";
    if (shape.fenced)
      write += " AND EXISTS (SELECT FROM " + leases() + " l WHERE l.id = $1 % " + shards +
               " AND epoch = 1 FOR SHARE)";
    for (std::uint32_t i = 0; i < shape.connections; ++i) {
      connections_.emplace_back(url_).prepare(write);
      // The planner would scan tables this small, which is slower once they hold dead rows.
      connections_.back().run("SET enable_seqscan = off; SET plan_cache_mode = force_generic_plan");
    }
  }

  void run_baseline(std::chrono::nanoseconds duration, WriteTimes& times) override {
    const auto start = WriteTimes::Clock::now();
    std::vector<pollfd> sockets;
    for (PlainConnection& connection : connections_) {
      sockets.push_back({connection.socket(), POLLIN, 0});
      connection.begin_write(random_() % entities_);
    }
    for (std::size_t open = sockets.size(); open > 0;) {
      const int ready = ::poll(sockets.data(), sockets.size(), 30'000);
      fail_if_interrupted();
      if (ready <= 0) fail(Exit::failed, "PostgreSQL did not answer the baseline for 30 s");
      for (std::size_t i = 0; i < sockets.size(); ++i) {
        if (sockets[i].revents == 0) continue;
        connections_[i].end_write(times);
        if (WriteTimes::Clock::now() < start + duration) {
          connections_[i].begin_write(random_() % entities_);
        } else {
          sockets[i].fd = -1;
          --open;
        }
      }
    }
    times.wall += WriteTimes::Clock::now() - start;
  }

  void remove_baseline() override {
    connections_.clear();
    PlainConnection(url_).run("DROP TABLE IF EXISTS " + counters() + ", " + leases());
  }

  void remove_cluster() override {
    const std::string ours = " WHERE cluster = '" + cluster_ + "'";
    const std::string of_our_types =
        " WHERE type IN (SELECT type FROM shardbus.types" + ours + ");";
    PlainConnection(url_).run(
        "DO $$ BEGIN IF to_regclass('shardbus.operation_log') IS NOT NULL THEN "
        "PERFORM shardbus.settle_operations(); END IF; END $$");
    std::string sql;
    // Leases first: that waits for any commit that a killed node left running.
    for (const char* table : {"leases", "epochs", "entities", "events", "operations"})
      sql.append("DELETE FROM shardbus.").append(table).append(of_our_types);
    PlainConnection(url_).run(sql + "DELETE FROM shardbus.writers" + ours +
                              "; DELETE FROM shardbus.types" + ours);
  }

 private:
  static std::string create(const std::string& table, const std::string& column,
                            const std::string& rows) {
    return "CREATE TABLE " + table + " WITH (fillfactor = 70) AS SELECT id, 1::bigint AS " +
           column + " FROM generate_series(0, " + rows + " - 1) id; ALTER TABLE " + table +
           " ADD PRIMARY KEY (id); ANALYZE " + table + ";";
  }
  [[nodiscard]] std::string counters() const { return "shardbus_" + cluster_ + "_counters"; }
  [[nodiscard]] std::string leases() const { return "shardbus_" + cluster_ + "_leases"; }

  std::string url_, cluster_;
  std::uint32_t entities_ = 1;
  std::minstd_rand random_;
  std::vector<PlainConnection> connections_;
};

}  // namespace

std::unique_ptr<BenchDatabase> postgresql_bench_database(const std::string& url,
                                                         const std::string& cluster) {
  return std::make_unique<PostgresqlBench>(url, cluster);
}

}  // namespace shardbusctl::bench
