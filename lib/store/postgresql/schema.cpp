#include "store/postgresql/schema.hpp"

namespace shardbus::store::postgresql {
namespace {

struct Server {
  bool has_schema = false;
  bool syncs = false;
};

Server inspect_server(Connection& connection, const DriverOptions& options) {
  Rows row = connection.query(
      "SELECT EXISTS (SELECT FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace "
      "               WHERE nspname = 'shardbus' AND relname = 'meta'), "
      "current_setting('fsync')::boolean, current_setting('transaction_read_only')::boolean, "
      "current_setting('server_version_num')::int / 10000");
  row.next();
  if (row.i64(3) < 13) {
    fail(Errc::version_mismatch, options.location + " runs PostgreSQL " +
                                     std::to_string(row.i64(3)) + "; use version 13 or later");
  }
  // A standby would confirm leases that the primary has given away.
  if (row.i64(2) != 0 && !options.read_only) {
    fail(Errc::store_unavailable, options.location + " is read-only; connect to the primary");
  }
  return {row.i64(0) != 0, row.i64(1) != 0};
}

std::string read_identity(Connection& connection, const DriverOptions& options) {
  Rows row = connection.query("SELECT version, identity FROM shardbus.meta ORDER BY version DESC");
  check_schema_version(options.location, row.next() ? row.i64(0) : 0);
  return row.bytes(1);
}

void create_schema(Connection& connection, const DriverOptions& options) {
  if (options.read_only) {
    fail(Errc::store_unavailable,
         options.location + " has no shardbus schema; check the URL, or start a node on it first");
  }
  try {
    connection.script(schema_sql(1));
  } catch (const ResultError& error) {
    if (connection.error_state() != "42P07") throw;  // duplicate table
    if (inspect_server(connection, options).has_schema) return;
    fail(Errc::store_corrupt,
         error.status().text() + "; the schema shardbus must be empty or complete");
  }
}

}  // namespace

void upgrade_schema(Connection& connection) {
  for (std::uint32_t version = schema_version(connection); version < kNewestVersion; ++version) {
    try {
      connection.script(schema_sql(version + 1));
    } catch (const ResultError&) {
      if (connection.error_state() == "42501" && version >= kViewsVersion) return;
      const bool duplicate =
          connection.error_state() == "42P07" || connection.error_state() == "42723";
      if (!duplicate || schema_version(connection) == version) throw;
    }
  }
}

std::string prepare_database(Connection& connection, const DriverOptions& options,
                             const LogSink& log) {
  try {
    const Server server = inspect_server(connection, options);
    if (!server.has_schema) create_schema(connection, options);
    if (!server.syncs && log) {
      log(LogLevel::warn, "store.not_durable", "store=" + options.location + " fsync=off");
    }
    std::string identity = read_identity(connection, options);
    if (!options.read_only) upgrade_schema(connection);
    return identity;
  } catch (const ResultError& error) {
    if (connection.error_state() != "42501") throw;  // insufficient privilege
    fail(Errc::not_authorised,
         error.status().text() +
             "; the user must own the schema shardbus, or be able to create it, unless its owner "
             "runs `shardbusctl store migrate --grant USER`");
  }
}

void verify_database(Connection& connection, const DriverOptions& options,
                     const std::string& identity) {
  try {
    if (inspect_server(connection, options).has_schema &&
        read_identity(connection, options) == identity) {
      return;
    }
  } catch (const ResultError& error) {
    connection.close();
    fail(Errc::store_unavailable, error.status().text());
  }
  connection.close();
  fail(Errc::store_unavailable, options.location +
                                    " is no longer the database that was opened; restore that one, "
                                    "or restart all nodes to use this one");
}

std::uint32_t schema_version(Connection& connection) {
  Rows table = connection.query(
      "SELECT FROM pg_class WHERE relnamespace = to_regnamespace('shardbus') "
      "AND relname = 'migrations'");
  if (!table.next()) return 1;
  Rows row = connection.query("SELECT max(version) FROM shardbus.migrations");
  row.next();
  return row.u32(0);
}

bool is_restoring(Connection& connection, const DriverOptions& options) {
  return schema_version(connection) > 1 &&
         connection.query("SELECT FROM shardbus.restores WHERE cluster = $1", {options.cluster})
             .next();
}

RowTypes read_row_types(Connection& connection) {
  Rows rows = connection.query(
      "SELECT relname, reltype, atttypid FROM pg_class c JOIN pg_attribute ON attrelid = c.oid "
      "WHERE relnamespace = to_regnamespace('shardbus') AND relkind = 'c' ORDER BY attnum");
  RowTypes types;
  while (rows.next()) {
    RowType& type = types[rows.bytes(0)];
    type.oid = rows.u32(1);
    type.field_oids.push_back(rows.u32(2));
  }
  return types;
}

}  // namespace shardbus::store::postgresql
