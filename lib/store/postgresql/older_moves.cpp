#include "store/postgresql/older_moves.hpp"

namespace shardbus::store::postgresql {
namespace {

// Every cut-over raises `last_epoch` in its rows of `carried`. This release cancels a family's sum
// in a row with the negative number of the type, whose shard -2 has the lapse as `first_epoch`.
// A family that was never leased comes without any of these rows.
constexpr const char* kReadSql = R"(
  SELECT (SELECT first_epoch FROM shardbus.carried WHERE (type, shard) = (-$1::bigint, -2)),
         array_agg(family ORDER BY family)::text, array_agg(total ORDER BY family)::text
  FROM (
    SELECT family, coalesce(sum(epoch) FILTER (WHERE NOT cancels), 0) AS total FROM (
      SELECT shard % 65536, last_epoch, type < 0 FROM shardbus.carried
      WHERE type IN ($1::bigint, -$1::bigint)
      UNION ALL SELECT shard % 65536, 0, false FROM shardbus.leases
      WHERE type = $1 AND epoch > 0 AND $2::bigint <> 0
      UNION ALL SELECT unnest($3::text::bigint[]), 0, false WHERE $2 <> 0
    ) f (family, epoch, cancels)
    WHERE NOT EXISTS (
      SELECT FROM shardbus.away WHERE (type, root) = ($1, family) AND root >= 0
      AND (ticket >= $4::bigint OR CASE WHEN arriving THEN root <> ALL ($3::text::bigint[])
                                        ELSE quiet_ms < shardbus.now_ms() END))
    GROUP BY family HAVING sum(epoch) <> 0 OR NOT bool_or(cancels)) traces)";

// A family with a cancelling row needs a lease, or an older tool could bring it back unnoticed.
constexpr const char* kAddLeasesSql = R"(
  INSERT INTO shardbus.leases (type, shard)
  SELECT $1::bigint, family FROM unnest($2::text::bigint[], $3::text::bigint[]) t (family, total)
  WHERE total = 0 AND family >= 0 ORDER BY family ON CONFLICT DO NOTHING)";

// It cancels only the sums that were read, so a later move leaves its trace. For the reason above,
// it passes over a family that has left before it got that lease.
constexpr const char* kDateSql = R"(
  WITH dated AS (
    INSERT INTO shardbus.carried AS c SELECT -$1::bigint, family, 0, -total
    FROM unnest($2::text::bigint[], $3::text::bigint[]) t (family, total)
    WHERE total <> 0 OR family < 0 OR NOT EXISTS (
      SELECT FROM shardbus.away WHERE (type, root) = ($1, family) AND NOT arriving)
    ORDER BY family ON CONFLICT (type, shard) DO UPDATE SET last_epoch = excluded.last_epoch
    WHERE c.last_epoch <> excluded.last_epoch RETURNING 1)
  INSERT INTO shardbus.carried AS c SELECT -$1, -2, $4::bigint, 0 WHERE EXISTS (SELECT FROM dated)
  ON CONFLICT (type, shard) DO UPDATE SET first_epoch = greatest(c.first_epoch, $4))";

constexpr const char* kRaiseLapseSql = R"(
  INSERT INTO shardbus.carried AS c VALUES (-$1::bigint, -2, $2::bigint, 0)
  ON CONFLICT (type, shard) DO UPDATE SET first_epoch = greatest(c.first_epoch, $2))";

// Any number but 0 is a trace, as there is nothing to cancel.
constexpr const char* kRestoreSql = R"(
  INSERT INTO shardbus.carried SELECT DISTINCT -type, shard % 65536, 0, $2::bigint
  FROM shardbus.types JOIN shardbus.leases USING (type) WHERE cluster = $1
  ON CONFLICT (type, shard) DO UPDATE SET last_epoch = $2)";

}  // namespace

OlderMoves read_older_moves(Connection& db, std::int64_t type, bool is_added,
                            const std::vector<std::uint32_t>& roots) {
  if (type == 0) return {};
  Rows row = db.query(kReadSql, {type, is_added ? 1 : 0, sql_array_of(roots), kTracelessTicket});
  row.next();
  return {type, row.u64(0), row.bytes(1), row.bytes(2)};
}

void date_older_moves(Connection& db, const OlderMoves& moves, std::uint64_t floor) {
  if (!moves.has_traces()) return;
  db.query(kAddLeasesSql, {moves.type, moves.families, moves.sums});
  db.query(kDateSql, {moves.type, moves.families, moves.sums, moves.lapse_at(floor)});
}

void raise_lapse(Connection& db, std::int64_t type, std::uint64_t lapse) {
  if (lapse != 0) db.query(kRaiseLapseSql, {type, sql_bound(lapse)});
}

void restore_older_moves(Connection& db, const std::string& cluster,
                         const std::optional<Lapses>& lapses) {
  db.query(kRestoreSql, {cluster, lapses ? 0 : 1});
  if (!lapses) return;
  Rows types = db.query("SELECT type, name FROM shardbus.types WHERE cluster = $1", {cluster});
  while (types.next()) raise_lapse(db, types.i64(0), lapses->of(types.view(1)));
}

}  // namespace shardbus::store::postgresql
