// The entry points of the SQL drivers, which exist only if they were built. All throw ResultError.
#pragma once

#include <functional>
#include <stop_token>

#include "shardbus/store.hpp"

namespace shardbus::store {

class History;
namespace postgresql {
class Connection;
}

// See StoreOptions::breaker_failures.
struct BreakerOptions {
  std::uint32_t failures = StoreOptions().breaker_failures;
  milliseconds backoff = StoreOptions().breaker_backoff;
  milliseconds backoff_max = StoreOptions().breaker_backoff_max;
};

struct DriverOptions {
  std::string target;    // StoreUrl::target
  std::string location;  // the URL without its password
  std::string cluster;
  std::uint32_t connections = 0;
  milliseconds timeout{};
  milliseconds operation_retention{};
  bool read_only = false;
  // Empty: a new one. That of an added database outlasts a change of its URL and a restore.
  std::shared_ptr<History> history{};
  // Only an added database has one. A server with another one is kept out of that history.
  std::string identity{};
  std::string lineage{};  // replaces the identity in Timeline::database
  BreakerOptions breaker{};
  // For a tool's connections inside a node. The descriptor becomes readable with the request.
  std::stop_token stop{};
  int stop_descriptor = -1;
  bool refuses_pooler = false;
  // PostgreSQL calls it before each request for leases, with that connection and its server's run.
  // An error that it throws fails the request.
  std::function<void(postgresql::Connection&, std::uint64_t)> before_grant{};
};

std::shared_ptr<Store> open_sqlite(DriverOptions options, LogSink log);
std::shared_ptr<Store> open_postgresql(DriverOptions options, LogSink log);
void check_postgresql_url(const std::string& url);
milliseconds accept_postgresql_history(const DriverOptions& options);
milliseconds postgresql_write_age(DriverOptions options);
std::uint32_t migrate_postgresql(const DriverOptions& options,
                                 const std::vector<std::string>& roles);
std::uint64_t clear_postgresql_leases(const DriverOptions& options, milliseconds within);

inline std::int64_t unix_now_ms() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return std::chrono::duration_cast<milliseconds>(now).count();
}

}  // namespace shardbus::store
