#include "store/postgresql/hosts.hpp"
#include "store/postgresql/schema.hpp"

namespace shardbus::store {
namespace {

// Later migrations extend these rights to their new tables.
constexpr const char* kGrantsSql = R"(
  SELECT format('GRANT USAGE ON SCHEMA shardbus TO %1$I;
    GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA shardbus TO %1$I;
    GRANT EXECUTE ON ALL ROUTINES IN SCHEMA shardbus TO %1$I;', rolname)
  FROM pg_roles WHERE convert_to(rolname, 'UTF8') = $1)";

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

milliseconds postgresql_write_age(DriverOptions options) {
  if (postgresql::Hosts(options).size() > 1) {
    fail(Errc::invalid_argument,
         options.location + " names several hosts; give only the one whose data you accept");
  }
  options.read_only = true;
  postgresql::Hosts hosts(options);
  postgresql::Rows age =
      connect_for_repair(hosts, options)
          ->query("SELECT greatest(0, shardbus.now_ms() - max(time_ms)) FROM shardbus.writers");
  age.next();
  return milliseconds(age.i64(0));
}

milliseconds accept_postgresql_history(const DriverOptions& options) {
  const milliseconds age = postgresql_write_age(options);
  postgresql::Hosts hosts(options);
  connect_for_repair(hosts, options)->call("CALL shardbus.accept_history($1)", {});
  return age;
}

std::uint32_t migrate_postgresql(const DriverOptions& options,
                                 const std::vector<std::string>& roles) {
  const auto db = postgresql::Hosts(options).connect_to_newest().connection;
  std::string grants;
  for (const std::string& role : roles) {
    postgresql::Rows known = db->query(kGrantsSql, {role});
    if (!known.next())
      fail(Errc::invalid_argument, "there is no role '" + role + "'; create it first");
    grants += known.bytes(0);
  }
  postgresql::prepare_database(*db, options, {});
  try {
    postgresql::tolerate_hidden_wal(*db);
  } catch (const ResultError& error) {
    if (db->error_state() != "42501") throw;
    fail(Errc::not_authorised,
         error.status().text() + "; connect as the owner of the schema shardbus");
  }
  if (!grants.empty()) db->script(grants.c_str());
  return postgresql::schema_version(*db);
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
