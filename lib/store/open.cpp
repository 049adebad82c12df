#include <random>

#include "base/guarded_log.hpp"
#include "shardbus/store_backup.hpp"
#include "shardbus/store_repair.hpp"
#include "store/databases/routed.hpp"
#include "store/databases/surveyor.hpp"
#include "store/drivers.hpp"
#include "store/memory_store.hpp"
#include "store/url.hpp"

namespace shardbus::store {
namespace {

[[maybe_unused]] void refuse_driver(const std::string& name, const std::string& option) {
  fail(Errc::invalid_argument,
       "this build of shardbus has no " + name + " driver; rebuild it with -D " + option + "=ON");
}

StoreUrl usable_url(std::string_view text) {
  StoreUrl url = parse_store_url(text);
#ifndef SHARDBUS_WITH_SQLITE
  if (url.driver == Driver::sqlite) refuse_driver("SQLite", "SHARDBUS_WITH_SQLITE");
#endif
#ifdef SHARDBUS_WITH_POSTGRESQL
  if (url.driver == Driver::postgresql) check_postgresql_url(url.target);
#else
  if (url.driver == Driver::postgresql) refuse_driver("PostgreSQL", "SHARDBUS_WITH_POSTGRESQL");
#endif
  return url;
}

void check_store_range(const std::string& name, std::int64_t value, std::int64_t low,
                       std::int64_t high) {
  if (value >= low && value <= high) return;
  fail(Errc::invalid_argument, "store." + name + " is " + std::to_string(value) + "; use " +
                                   std::to_string(low) + " to " + std::to_string(high));
}

DriverOptions checked_options(const StoreOptions& options, const StoreUrl& url,
                              const std::string& cluster, StoreAccess access) {
  check_store_range("connections", options.connections, 2, 64);
  check_store_range("timeout (ms)", options.timeout.count(), 100, 600'000);
  check_store_range("operation_retention (ms)", options.operation_retention.count(), 1000,
                    milliseconds(std::chrono::days(366)).count());
  check_store_range("breaker_failures", options.breaker_failures, 1, 1000);
  check_store_range("breaker_backoff (ms)", options.breaker_backoff.count(), 1, 600'000);
  check_store_range("breaker_backoff_max (ms)", options.breaker_backoff_max.count(), 1, 600'000);
  return {
      .target = url.target,
      .location = redact_store_url(options.url),
      .cluster = cluster,
      .connections = options.connections,
      .timeout = options.timeout,
      .operation_retention = options.operation_retention,
      .read_only = access == StoreAccess::read_only,
      .breaker = {options.breaker_failures, options.breaker_backoff, options.breaker_backoff_max}};
}

DriverOptions server_options(const StoreOptions& options, const std::string& cluster) {
  const StoreUrl url = usable_url(options.url);
  if (url.driver != Driver::postgresql) {
    fail(Errc::invalid_argument,
         redact_store_url(options.url) + " needs no such repair; it is for postgresql://... only");
  }
  return checked_options(options, url, cluster, StoreAccess::read_write);
}

std::shared_ptr<Store> open_memory(const DriverOptions& options) {
  std::random_device random;
  const std::string identity = "memory-" + std::to_string(random()) + std::to_string(random());
  return std::make_shared<MemoryStore>(
      std::make_shared<MemoryDatabase>(unix_now_ms, options.operation_retention, identity));
}

}  // namespace

std::unique_ptr<databases::Surveyor> databases::open_surveyor(const StoreOptions& options,
                                                              const std::string& cluster,
                                                              const std::stop_token& stop) {
  DriverOptions server = server_options(options, cluster);
  server.stop = stop;
#ifdef SHARDBUS_WITH_POSTGRESQL
  return make_surveyor(std::move(server));
#else
  return nullptr;  // The URL was refused above.
#endif
}

}  // namespace shardbus::store

namespace shardbus {

Status check_store_url(std::string_view url) {
  try {
    store::usable_url(url);
    return {};
  } catch (const ResultError& error) {
    return error.status();
  }
}

Result<std::shared_ptr<Store>> open_store(const StoreOptions& options, const std::string& cluster,
                                          StoreAccess access, [[maybe_unused]] LogSink log) {
  if (options.custom) return options.custom;
  log = guarded_log(std::move(log));
  try {
    const store::StoreUrl url = store::usable_url(options.url);
    const store::DriverOptions driver = store::checked_options(options, url, cluster, access);
#ifdef SHARDBUS_WITH_SQLITE
    if (url.driver == store::Driver::sqlite) return open_sqlite(driver, std::move(log));
#endif
#ifdef SHARDBUS_WITH_POSTGRESQL
    if (url.driver == store::Driver::postgresql) return store::databases::open_routed(driver, log);
#endif
    return store::open_memory(driver);
  } catch (const ResultError& error) {
    if (error.status().code() != Errc::unknown_outcome) return error.status();
    return Status(Errc::store_unavailable, error.status().text());
  } catch (const std::exception& error) {
    return Status(Errc::store_unavailable, redact_store_url(options.url) + ": " + error.what());
  }
}

Result<std::unique_ptr<DatabaseAdmin>> open_database_admin(
    const StoreOptions& options, [[maybe_unused]] const std::string& cluster) {
  try {
    [[maybe_unused]] const store::StoreUrl url = store::usable_url(options.url);
#ifdef SHARDBUS_WITH_POSTGRESQL
    if (url.driver == store::Driver::postgresql) {
      return store::databases::make_admin(
          store::checked_options(options, url, cluster, StoreAccess::read_write));
    }
#endif
    return Status(Errc::invalid_argument,
                  redact_store_url(options.url) +
                      " is not PostgreSQL, which several databases need; use postgresql://...");
  } catch (const ResultError& error) {
    return error.status();
  }
}

Result<store::Directory> read_directory(const std::string& url, const std::string& cluster) {
  try {
    store::Directory directory{.databases = {{"first"}}};
    if (store::usable_url(url).driver == store::Driver::postgresql)
      directory = open_database_admin({.url = url}, cluster).value()->directory();
    directory.databases.front().url = url;
    return directory;
  } catch (const ResultError& error) {
    if (error.status().code() != Errc::unknown_outcome) return error.status();
    return Status(Errc::store_unavailable, error.status().text());
  }
}

Result<milliseconds> accept_store_history(const StoreOptions& options) {
  try {
    [[maybe_unused]] const store::DriverOptions server = store::server_options(options, {});
    milliseconds age{};
#ifdef SHARDBUS_WITH_POSTGRESQL
    age = store::accept_postgresql_history(server);
#endif
    return age;
  } catch (const ResultError& error) {
    return error.status();
  }
}

Result<milliseconds> time_since_last_write(const StoreOptions& options) {
  try {
    [[maybe_unused]] const store::DriverOptions server = store::server_options(options, {});
    milliseconds age{};
#ifdef SHARDBUS_WITH_POSTGRESQL
    age = store::postgresql_write_age(server);
#endif
    return age;
  } catch (const ResultError& error) {
    return error.status();
  }
}

Result<std::uint32_t> migrate_store(const StoreOptions& options,
                                    [[maybe_unused]] const std::vector<std::string>& roles) {
  try {
    if (store::usable_url(options.url).driver != store::Driver::postgresql) {
      return Status(
          Errc::invalid_argument,
          redact_store_url(options.url) +
              " is migrated by the node that opens it; this is for postgresql://... only");
    }
    std::uint32_t version = 0;
#ifdef SHARDBUS_WITH_POSTGRESQL
    version = store::migrate_postgresql(store::server_options(options, {}), roles);
#endif
    return version;
  } catch (const ResultError& error) {
    return error.status();
  }
}

Result<std::uint64_t> clear_store_leases(const StoreOptions& options, const std::string& cluster) {
  try {
    [[maybe_unused]] const store::DriverOptions server = store::server_options(options, cluster);
    store::check_store_range("lease_time (ms)", options.lease_time.count(), 0, INT32_MAX);
    std::uint64_t cleared = 0;
#ifdef SHARDBUS_WITH_POSTGRESQL
    cleared = store::clear_postgresql_leases(server, options.lease_time);
#endif
    return cleared;
  } catch (const ResultError& error) {
    return error.status();
  }
}

Result<std::string> detach_store(
    const StoreOptions& options, const std::string& cluster,
    [[maybe_unused]] const std::map<std::string, std::string>& copies) {
  try {
    [[maybe_unused]] const store::DriverOptions server = store::server_options(options, cluster);
    store::check_store_range("lease_time (ms)", options.lease_time.count(), 500, INT32_MAX);
    std::string identity;
#ifdef SHARDBUS_WITH_POSTGRESQL
    identity = store::databases::detach(server, copies, options.lease_time);
#endif
    return identity;
  } catch (const ResultError& error) {
    return error.status();
  }
}

#ifndef SHARDBUS_WITH_POSTGRESQL
void store::databases::require_pairings(const StoreOptions& /*first*/,
                                        const std::string& /*cluster*/) {}

store::Directory store::databases::locate_shards(const StoreOptions& /*first*/,
                                                 const std::string& /*cluster*/) {
  return {};
}

std::uint64_t store::databases::read_older_tool_version(const StoreOptions& /*first*/,
                                                        const std::string& /*cluster*/) {
  return 0;
}

void store::databases::restore_settings(const StoreOptions& /*target*/,
                                        const std::string& /*cluster*/,
                                        const Directory& /*saved*/) {}

Result<BackupInfo> restore_database(const std::string& /*path*/, const StoreOptions& /*options*/,
                                    const LostDatabase& /*lost*/, const std::string& /*cluster*/,
                                    const BackupProgress& /*progress*/) {
  return Status(Errc::invalid_argument,
                "several databases need the PostgreSQL driver; rebuild shardbus with "
                "-D SHARDBUS_WITH_POSTGRESQL=ON");
}
#endif

}  // namespace shardbus
