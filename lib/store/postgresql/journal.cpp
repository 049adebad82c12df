#include "store/postgresql/journal.hpp"

#include "store/sql_rows.hpp"

namespace shardbus::store::postgresql {
namespace {

// An append leaves the entity's row alone, so its revision may be that of the last event. Revisions
// are consecutive, so `near` bounds the rows that any plan reads.
std::string journal_sql(const std::string& order) {
  return R"(SELECT coalesce(p.revision, 0), p.version, p.checksum, p.epoch, p.time_ms, p.data,
      e.revision, e.has_state
    FROM (
      SELECT (state IS NOT NULL)::int::bigint AS has_state, greatest(revision, (
          SELECT revision FROM shardbus.events WHERE (type, id) = ($1::bigint, $2::bytea)
          ORDER BY revision DESC LIMIT 1)) AS revision, (
          SELECT revision FROM shardbus.events
          WHERE (type, id) = ($1, $2) AND revision BETWEEN $3::bigint AND $4::bigint
          ORDER BY revision)" +
         order + R"( LIMIT 1) AS near
      FROM shardbus.entities WHERE (type, id) = ($1, $2) OFFSET 0) e
    LEFT JOIN LATERAL (
      SELECT *, row_number() OVER w AS place, sum(length(data)) OVER w - length(data) AS before
      FROM shardbus.events WHERE (type, id) = ($1, $2)
        AND revision BETWEEN greatest($3, e.near - $5::bigint) AND least($4, e.near + $5)
      WINDOW w AS (ORDER BY revision)" +
         order + R"( ROWS UNBOUNDED PRECEDING)) p
    ON place <= $5 AND (place <= 2 OR before <= $6::bigint) ORDER BY place)";
}

}  // namespace

JournalSlice read_journal_slice(Connection& db, std::int64_t type, const JournalRange& range) {
  static const std::string kForwards = journal_sql(""), kBackwards = journal_sql(" DESC");
  Rows rows = db.query(
      (range.backwards ? kBackwards : kForwards).c_str(),
      {type, range.entity.id, range.lowest, range.highest, range.limit, JournalRange::kBytes});
  JournalSlice slice;
  while (rows.next()) {
    slice.revision = rows.u64(6);
    slice.has_state = rows.u64(7) != 0;
    if (rows.u64(0) != 0) add_event(rows, slice);
  }
  return slice;
}

}  // namespace shardbus::store::postgresql
