// The real databases under the store tests, reached without the store.
#pragma once

#include <libpq-fe.h>
#include <sys/types.h>

#include <filesystem>
#include <string>

namespace shardbus::store::test {

// A private PostgreSQL server, started on first use. A command is a method of support/postgres.py,
// or "become_standby". Returns a URL.
std::string server(const std::string& command);

// A connection that stays open, so that it can hold locks.
class Psql {
 public:
  explicit Psql(const std::string& url) : connection_(PQconnectdb(url.c_str())) {}
  ~Psql() { PQfinish(connection_); }
  Psql(const Psql&) = delete;
  Psql& operator=(const Psql&) = delete;

  // Returns the first value of the last statement. Throws if one fails.
  std::string operator()(const std::string& sql) const;
  [[nodiscard]] int port() const { return std::stoi(PQport(connection_)); }

 private:
  PGconn* connection_;
};

// Likewise, on a file.
std::string run_sqlite(const std::string& path, const std::string& sql);

class TemporaryFolder {
 public:
  TemporaryFolder();
  ~TemporaryFolder() { std::filesystem::remove_all(path_); }
  TemporaryFolder(const TemporaryFolder&) = delete;
  TemporaryFolder& operator=(const TemporaryFolder&) = delete;

  std::string operator/(const std::string& name) const { return path_ + "/" + name; }

 private:
  std::string path_;
};

std::string read_file(const std::string& path);
void write_file(const std::string& path, const std::string& bytes);

}  // namespace shardbus::store::test
