#include "store/postgresql/older_moves.hpp"

#include "base/hash.hpp"

namespace shardbus::store::postgresql {
namespace {

// Every cut-over raises `last_epoch` in its rows of `carried`. For a traceless ticket, `admit`
// cancels that in a row with the negative number of the type. A family that was never leased comes
// without such rows, and so shows only by its grants. Even tickets belong to no move.
constexpr const char* kTracesSql = R"(
  SELECT family || ' ' || sum(epoch) FROM (
    SELECT shard % 65536, last_epoch, type < 0 FROM shardbus.carried
    WHERE type IN ($1::bigint, -$1::bigint)
    UNION ALL SELECT shard % 65536, 0, false FROM shardbus.leases
    WHERE type = $1 AND epoch > 0 AND $2::bigint <> 0) f (family, epoch, cancels)
  WHERE NOT EXISTS (SELECT FROM shardbus.away WHERE (type, root) = ($1, family) AND root >= 0
                    AND (ticket >= $3::bigint OR ticket % 2 = 0))
  GROUP BY family HAVING sum(epoch) <> 0 OR NOT bool_or(cancels))";

// A random trace differs from whichever one a subscription began with. No cut-over cancels that of
// the root -1.
constexpr const char* kRestoreTracesSql = R"(
  WITH own AS (SELECT type FROM shardbus.types WHERE cluster = $1)
  INSERT INTO shardbus.carried
  SELECT -type, shard % 65536, 0, 0 FROM own JOIN shardbus.leases USING (type)
  UNION SELECT -type, -1, 0, 1 + (random() * 2 ^ 51)::bigint FROM own WHERE $2::bigint <> 0
  ON CONFLICT (type, shard) DO UPDATE SET last_epoch = excluded.last_epoch)";

}  // namespace

std::uint64_t digest_older_moves(Connection& db, std::int64_t type, bool is_added) {
  std::optional<std::uint64_t> sum;
  for (Rows traces = db.query(kTracesSql, {type, is_added ? 1 : 0, kTracelessTicket});
       traces.next();)
    sum = sum.value_or(0) + fnv1a64(std::to_string(fnv1a64(traces.view(0))));
  return sum ? (*sum >> 12U) | 1U : 0;
}

bool has_older_moves(Connection& db, const std::string& cluster, bool is_added) {
  Rows types = db.query("SELECT type FROM shardbus.types WHERE cluster = $1", {cluster});
  while (types.next()) {
    if (digest_older_moves(db, types.i64(0), is_added) != 0) return true;
  }
  return false;
}

bool has_vouched_for(Connection& db, std::int64_t type, const std::string& roots) {
  return !db.query(
                "SELECT unnest($2::text::bigint[]) EXCEPT "
                "SELECT shard FROM shardbus.carried WHERE type = -$1::bigint",
                {type, roots})
              .next();
}

void restore_traces(Connection& db, const std::string& cluster, bool has_older_moves) {
  db.query(kRestoreTracesSql, {cluster, has_older_moves ? 1 : 0});
}

}  // namespace shardbus::store::postgresql
