#include "store/postgresql/hosts.hpp"
#include "store/postgresql/schema.hpp"

namespace shardbus::store {
namespace {

std::unique_ptr<postgresql::Connection> connect_for_repair(postgresql::Hosts& hosts,
                                                           const DriverOptions& options) {
  auto db = hosts.connect_to_newest().connection;
  DriverOptions existing = options;
  existing.read_only = true;  // a mistyped URL must not get a schema
  postgresql::prepare_database(*db, existing, {});
  postgresql::prepare_database(*db, options, {});
  return db;
}

}  // namespace

milliseconds accept_postgresql_history(const DriverOptions& options) {
  postgresql::Hosts hosts(options);
  if (hosts.size() > 1) {
    fail(Errc::invalid_argument,
         options.location + " names several hosts; give only the one whose data you accept");
  }
  const auto db = connect_for_repair(hosts, options);
  postgresql::Rows age =
      db->query("SELECT greatest(0, shardbus.now_ms() - max(time_ms)) FROM shardbus.writers");
  age.next();
  db->call("CALL shardbus.accept_history($1)", {});
  return milliseconds(age.i64(0));
}

std::uint64_t clear_postgresql_leases(const DriverOptions& options, milliseconds within) {
  postgresql::Hosts hosts(options);
  const postgresql::Rows cleared =
      connect_for_repair(hosts, options)
          ->call("CALL shardbus.clear_leases($1, $2, $3, NULL)", {options.cluster, within.count()});
  if (cleared.is_null(0)) {
    fail(Errc::config_mismatch, options.location + " has no data of cluster '" + options.cluster +
                                    "'; check the URL and the cluster's name (--cluster)");
  }
  return cleared.u64(0);
}

}  // namespace shardbus::store
