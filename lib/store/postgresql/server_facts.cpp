#include "store/postgresql/server_facts.hpp"

namespace shardbus::store::postgresql {
namespace {

constexpr const char* kHasHistorySql = R"(
  SELECT FROM pg_class WHERE relnamespace = to_regnamespace('shardbus') AND relname = 'history'
    AND has_schema_privilege(relnamespace, 'USAGE') AND has_table_privilege(oid, 'SELECT'))";

// A copy on the same server is another system too.
constexpr const char* kSystemSql = R"(
  SELECT hashint8extended(system_identifier, oid::bigint)
  FROM pg_control_system(), pg_database WHERE datname = current_database())";

constexpr const char* kTolerantTimelineSql = R"(
  SELECT pg_advisory_xact_lock(x'53425553'::int, 0);
  CREATE OR REPLACE FUNCTION shardbus.wal_timeline() RETURNS bigint LANGUAGE plpgsql AS $$
  BEGIN
    IF pg_is_in_recovery() THEN RETURN 0; END IF;
    RETURN ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::bigint;
  EXCEPTION WHEN insufficient_privilege OR undefined_function OR feature_not_supported
              OR object_not_in_prerequisite_state THEN
    RETURN (SELECT greatest(1, max(timeline) % 1048576) FROM shardbus.history);
  END $$)";

Rows query_run(Connection& db, const DriverOptions& options) {
  const auto query = [&db] {
    return db.query("SELECT shardbus.server_run(), shardbus.timeline()");
  };
  try {
    return query();
  } catch (const ResultError& error) {
    if (db.error_state() != "42501" || options.read_only) throw;
    try {
      tolerate_hidden_wal(db);
    } catch (const ResultError&) {
      fail(Errc::store_unavailable,
           error.status().text() +
               "; grant it again, or run `shardbusctl store migrate` as the schema's owner");
    }
  }
  return query();
}

}  // namespace

History::Server identify(Connection& db, const DriverOptions& options) {
  if (!db.query(kHasHistorySql).next()) return {};
  Rows row = query_run(db, options);
  row.next();
  return {row.u64(0), row.u64(1)};
}

std::uint64_t read_system(Connection& db) {
  if (!db.query("SELECT WHERE has_function_privilege(to_regproc('pg_control_system'), 'EXECUTE')")
           .next())
    return 0;
  try {
    Rows system = db.query(kSystemSql);
    return system.next() ? system.u64(0) >> 11U : 0;
  } catch (const ResultError&) {
    if (!db.connected()) throw;
    return 0;  // The service hides it in another way.
  }
}

std::int64_t read_commits(Connection& db, const DriverOptions& options, History::Server& server) {
  std::int64_t latest = 0;
  Rows rows = db.query("SELECT writer, number, time_ms FROM shardbus.writers WHERE cluster = $1",
                       {options.cluster});
  while (rows.next()) {
    server.commits[rows.u64(0)] = rows.u64(1);
    server.times_ms[rows.u64(0)] = rows.i64(2);
    latest = std::max(latest, rows.i64(2));
  }
  return latest;
}

bool is_standby(Connection& db) {
  return db.query("SELECT WHERE pg_is_in_recovery()").next();
}

bool is_subscriber(Connection& db) {
  return db.query("SELECT FROM pg_subscription_rel WHERE srrelid = 'shardbus.writers'::regclass")
      .next();
}

void tolerate_hidden_wal(Connection& db) {
  db.script(kTolerantTimelineSql);
}

}  // namespace shardbus::store::postgresql
