#include "store/databases/lost_moves.hpp"

#include <ranges>

#include "store/databases/away.hpp"
#include "store/postgresql/epoch_floor.hpp"
#include "store/postgresql/older_moves.hpp"
#include "store/postgresql/schema.hpp"

namespace shardbus::store::databases {
namespace {

// An older tool carries nothing for a family that was never leased, and a restore for none.
constexpr const char* kArrivalsSql = R"(
  SELECT name, layout, root, epoch FROM shardbus.types t, LATERAL (
    SELECT root, max(epoch) AS epoch FROM (
      SELECT shard % 65536, last_epoch FROM shardbus.carried WHERE type = t.type
      UNION ALL SELECT shard % 65536, 1 FROM shardbus.leases WHERE type = t.type AND epoch > 0
    ) r (root, epoch) GROUP BY root) f
  WHERE cluster = $1
    AND NOT EXISTS (SELECT FROM shardbus.away a WHERE (a.type, a.root) = (t.type, f.root)))";

// One snapshot, as a cut-over changes these tables together.
constexpr const char* kFamiliesSql = R"(
  SELECT t.layout, f.* FROM shardbus.types t LEFT JOIN LATERAL (
    SELECT root, max(leased), max(carried), max(away)::bigint FROM (
      SELECT shard % 65536, epoch, 0, 0 FROM shardbus.leases WHERE type = t.type
      UNION ALL SELECT shard % 65536, 0, last_epoch, 0 FROM shardbus.carried WHERE type = t.type
      UNION ALL SELECT root, 0, 0, 1 FROM shardbus.away WHERE type = t.type AND root >= 0
    ) r (root, leased, carried, away) GROUP BY root) f ON true
  WHERE cluster = $1 AND name = $2)";

// The failover may have lost the type itself. The row with root -1 keeps its layout from changing.
constexpr const char* kPinTypeSql = R"(
  WITH t AS (
    INSERT INTO shardbus.types AS t (cluster, name, layout) VALUES ($1, $2, $3)
    ON CONFLICT (cluster, name) DO UPDATE SET layout = $3 WHERE t.layout IN ('', $3)
    RETURNING type),
  pin AS (INSERT INTO shardbus.away SELECT type, -1, 0, 0, false, false, 0 FROM t
          ON CONFLICT DO NOTHING)
  SELECT type FROM t)";

// It follows the definitions of `move` and `arrivals`, and compares the epochs again under the
// lock. A node of release 0.2 knows no timelines, and may read the copy until its lease ends.
constexpr const char* kRepeatDepartureSql = R"(
  unused AS (
    SELECT root FROM arrivals LEFT JOIN (
      SELECT shard % 65536, max(epoch) FROM shardbus.leases JOIN move USING (type) GROUP BY 1
    ) l (root, leased) USING (root) WHERE coalesce(leased, 0) < epoch
    EXCEPT SELECT root FROM shardbus.away JOIN move USING (type)),
  ended AS (
    UPDATE shardbus.leases SET epoch = epoch + 1, expires_ms = 0, owner = 0, pinned = false
    WHERE type = (SELECT type FROM move) AND shard % 65536 IN (TABLE unused)),
  versioned AS (UPDATE shardbus.meta SET version = 2 WHERE version < 2)
  INSERT INTO shardbus.away
  SELECT type, root, database, ticket, false, true, (
    SELECT greatest(max(shardbus.expiry(expires_ms)), shardbus.now_ms())
    FROM shardbus.leases JOIN move USING (type))
  FROM move, unused RETURNING root)";

std::uint64_t floor_of_first(Connection& first) {
  return postgresql::schema_version(first) < 3 ? 0 : postgresql::read_epoch_floor(first);
}

LostMove compare_families(Connection& first, const std::string& cluster, const std::string& type,
                          const Arrivals& arrivals) {
  LostMove move{type, arrivals};
  bool is_other_layout = false;
  for (Rows families = first.query(kFamiliesSql, {cluster, type}); families.next();) {
    is_other_layout = !families.view(0).empty() && families.view(0) != arrivals.layout;
    const auto arrival = move.unused.epochs.find(families.u32(1));
    if (families.is_null(1) || arrival == move.unused.epochs.end()) continue;
    const auto [root, epoch] = *arrival;
    // Either it has given the family away, or it is the added database that has lost a move.
    const bool is_sound = families.i64(4) != 0 || families.u64(3) >= epoch;
    if (!is_sound && families.u64(2) < epoch) continue;
    if (!is_sound) move.contested.insert(root);
    move.unused.epochs.erase(arrival);
  }
  const std::uint64_t floor = move.unused.epochs.empty() ? 0 : floor_of_first(first);
  for (const auto& [root, epoch] : move.unused.epochs) {
    if (is_other_layout || floor < epoch) move.contested.insert(root);
  }
  for (const std::uint32_t root : move.contested) move.unused.epochs.erase(root);
  return move;
}

}  // namespace

bool has_epoch_floor(Connection& first) {
  return floor_of_first(first) != 0;
}

ArrivalsByType read_arrivals(Connection& added, const std::string& cluster) {
  ArrivalsByType arrivals;
  for (Rows rows = added.query(kArrivalsSql, {cluster}); rows.next();) {
    const std::string layout = rows.bytes(1);
    if (rows.u32(2) >= shards_of_layout(layout)) continue;
    Arrivals& of_type = arrivals[rows.bytes(0)];
    of_type.layout = layout;
    of_type.epochs[rows.u32(2)] = rows.u64(3);
  }
  return arrivals;
}

std::vector<LostMove> find_lost_moves(Connection& first, const std::string& cluster,
                                      const ArrivalsByType& arrivals) {
  std::vector<LostMove> moves;
  for (const auto& [type, of_type] : arrivals) {
    LostMove move = compare_families(first, cluster, type, of_type);
    if (!move.unused.epochs.empty() || !move.contested.empty()) moves.push_back(std::move(move));
  }
  return moves;
}

void record_lost_move(Directory& directory, const LostMove& move, std::uint32_t database) {
  if (move.unused.epochs.empty()) return;
  const std::uint32_t count = shards_of_layout(move.unused.layout);
  std::vector<std::uint32_t>& homes = directory.types.try_emplace(move.type, count).first->second;
  if (homes.size() != count) return;
  Move record{MovePhase::moved, database};
  for (const std::uint32_t root : move.unused.epochs | std::views::keys) {
    homes[root] = database;
    record.from[root] = 0;
  }
  directory.moves.try_emplace(move.type, std::move(record));
}

std::size_t repeat_departure(Connection& first, const DriverOptions& options, const LostMove& move,
                             std::uint32_t database) {
  const auto& [layout, epochs] = move.unused;
  if (epochs.empty()) return 0;
  Rows type = first.query(kPinTypeSql, {options.cluster, move.type, layout});
  if (!type.next()) return 0;
  // One request, so that a paused node holds no lock.
  std::string sql = "SET TRANSACTION ISOLATION LEVEL READ COMMITTED; CALL shardbus.begin_write(" +
                    first.run_check() + " + " + std::to_string(options.timeout.count() * 3 / 4) +
                    "); LOCK TABLE shardbus.leases IN EXCLUSIVE MODE; ";
  sql += "WITH move (type, database, ticket) AS (VALUES (" + std::to_string(type.i64(0)) + ", " +
         std::to_string(database) + ", " + std::to_string(postgresql::kTracelessTicket | 1U) +
         ")),";
  sql += "arrivals (root, epoch) AS (SELECT * FROM unnest('" +
         postgresql::sql_array_of(epochs | std::views::keys) + "'::bigint[], '" +
         postgresql::sql_array_of(epochs | std::views::values) + "'::bigint[])),";
  sql += kRepeatDepartureSql;
  std::size_t count = 0;
  for (Rows roots = first.script(sql.c_str()); roots.next();) ++count;
  return count;
}

}  // namespace shardbus::store::databases
