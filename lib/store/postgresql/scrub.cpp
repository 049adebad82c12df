#include "store/postgresql/scrub.hpp"

#include "store/postgresql/operation_log.hpp"

namespace shardbus::store::postgresql {
namespace {

// Like every write, it locks `leases` first, so that a cut-over does not miss it. A move that is
// still copying needs the outbox and cursors of its copy, because a purge leaves the source's
// alone.
constexpr const char* kScrubSql = R"(
  WITH locked AS (SELECT FROM shardbus.leases WHERE false FOR KEY SHARE),
  outdated AS (
    DELETE FROM shardbus.entities
    WHERE (type, id) = ($3::bigint, $4) AND revision < $5 RETURNING type, id),
  events AS (DELETE FROM shardbus.events WHERE (type, id) = ($3, $4) AND revision <= $5),
  views AS (DELETE FROM shardbus.view_rows WHERE (type, id) = ($3, $4) AND EXISTS (TABLE outdated)),
  reminders AS (
    DELETE FROM shardbus.reminders WHERE (type, id) = ($3, $4) AND EXISTS (TABLE outdated)
      AND (due_ms < $8::bigint
        OR NOT EXISTS (SELECT FROM shardbus.away WHERE type = $3 AND arriving))),
  outbox AS (
    DELETE FROM shardbus.outbox WHERE (type, id) = ($3, $4) AND EXISTS (TABLE outdated)
      AND NOT EXISTS (SELECT FROM shardbus.away WHERE type = $3 AND arriving)),
  replies AS (
    UPDATE shardbus.operations SET code = $6::bigint, reply = $7
    WHERE (type, id) = ($3, $4) AND reply <> $7 RETURNING type),
  letters AS (
    DELETE FROM shardbus.dead_letters WHERE (type, id) = ($3, $4) OR (to_type, to_id) = ($2, $4)
      AND type IN (SELECT type FROM shardbus.types WHERE cluster = $1) RETURNING type)
  SELECT (SELECT count(*) FROM replies), (SELECT count(*) FROM letters), (
    SELECT set_config('synchronous_commit', 'on', true)
    WHERE current_setting('synchronous_commit') IN ('off', 'local')))";

// What the statement may have to read and write, at about 1 KiB for each row that it changes.
constexpr const char* kScrubSizeSql = R"(
  SELECT pg_relation_size('shardbus.dead_letters') + 1024 * (
    (SELECT count(*) FROM shardbus.operations WHERE (type, id) = ($1::bigint, $2)) +
    (SELECT count(*) FROM shardbus.events WHERE (type, id) = ($1, $2) AND revision <= $3)))";

}  // namespace

Scrubbed scrub_entity(Connection& db, const std::string& cluster, std::int64_t type,
                      const Scrub& what) {
  constexpr std::int64_t kBytesPerMs = 10'000;
  const std::string purged = kReplyPurged;
  settle_operation_log(db);
  Rows size = db.query(kScrubSizeSql, {type, what.entity.id, what.revision});
  size.next();
  db.set_grace(milliseconds(size.i64(0) / kBytesPerMs));
  const auto end_grace = [](Connection* of) { of->set_grace({}); };
  const std::unique_ptr<Connection, decltype(end_grace)> patient(&db, end_grace);
  Rows counts = db.query(kScrubSql, {cluster, what.entity.type, type, what.entity.id, what.revision,
                                     Errc::reply_evicted, purged, kPositionRowsFrom});
  counts.next();
  return {counts.u64(0), counts.u64(1)};
}

}  // namespace shardbus::store::postgresql
