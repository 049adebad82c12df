#include "store/databases/replacement.hpp"

#include "store/postgresql/older_moves.hpp"
#include "store/postgresql/schema.hpp"
#include "store/row_shapes.hpp"

namespace shardbus::store::databases {
namespace {

// The row with root -1 keeps the layout from changing.
constexpr const char* kElsewhereSql = R"(
  INSERT INTO shardbus.away SELECT type, place - 2, home, 0, false, false, 0
  FROM shardbus.types, unnest(0::bigint || $3::text::bigint[]) WITH ORDINALITY h (home, place)
  WHERE cluster = $1 AND name = $2 AND (place = 1 OR home <> $4))";

}  // namespace

Replacement::Replacement(DriverOptions options, std::string identity)
    : link_(std::move(options)), identity_(std::move(identity)) {
  // Before the lock, which this command itself holds in the cluster's other databases.
  if (!link_.identity().empty()) require_vacant();
  link_.lock_out_others();
}

void Replacement::require_vacant() {
  Connection& db = link_.db();
  const bool interrupted = postgresql::is_restoring(db, link_.options());
  Rows users = db.query(postgresql::schema_version(db) == 1
                            ? "SELECT DISTINCT cluster FROM shardbus.types"
                            : "SELECT cluster FROM shardbus.types "
                              "UNION SELECT cluster FROM shardbus.directory");
  while (users.next()) {
    // All clusters of a database share its identity, so it must not change under another.
    if (users.view(0) == cluster() ? interrupted : link_.identity() == identity_) continue;
    fail(Errc::config_mismatch, link_.options().location + " is not empty: cluster '" +
                                    users.bytes(0) + "' uses it; restore into a new database");
  }
}

void Replacement::prepare() {
  Connection& db = link_.db();
  postgresql::prepare_database(db, link_.options(), {});
  require_vacant();
  db.query("INSERT INTO shardbus.restores VALUES ($1) ON CONFLICT DO NOTHING", {cluster()});
  for (std::size_t left = kTables.size(); left > 0; --left) {
    db.stream("DELETE FROM shardbus." + shape_of(kTables[left - 1]).table +
                  " WHERE type IN (SELECT type FROM shardbus.types WHERE cluster = $1)",
              {cluster()}, {});
  }
}

void Replacement::refuse_other_shards(const Directory& directory, std::uint32_t number) {
  for (const auto& [type, homes] : directory.types) {
    std::string list;
    for (const std::uint32_t home : homes) list += (list.empty() ? "" : ",") + std::to_string(home);
    link_.db().query(kElsewhereSql, {cluster(), type, "{" + list + "}", number});
  }
}

void Replacement::publish(DirectoryRecord directory, std::uint32_t number,
                          const std::optional<Lapses>& lapses) {
  Connection& db = link_.db();
  db.call("CALL shardbus.accept_history($1)", {});
  db.script("BEGIN");
  refuse_other_shards(directory, number);
  postgresql::restore_older_moves(db, cluster(), lapses);
  number == 0 ? store_directory(db, cluster(), directory) : mark_as_added(db, cluster(), directory);
  // Releases that know no directory must stay out.
  db.query("UPDATE shardbus.meta SET identity = $1::text, version = greatest(version, 2)",
           {identity_});
  db.query("DELETE FROM shardbus.restores WHERE cluster = $1", {cluster()});
  db.script("COMMIT");
}

}  // namespace shardbus::store::databases
