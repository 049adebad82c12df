#include "store/postgresql/journal.hpp"

#include <algorithm>

#include "store/sql_rows.hpp"

namespace shardbus::store::postgresql {
namespace {

// An append leaves the entity's row alone, so its revision may be that of the last event. Revisions
// are consecutive except at an erase, so `near` bounds the rows that any plan reads. The ranges
// borrow the row type of written events, which has the same columns.
std::string journal_sql(const std::string& order) {
  return R"(SELECT coalesce(p.revision, 0), p.version, p.checksum, p.epoch, p.time_ms, p.data,
      e.revision, e.has_state, k.part
    FROM unnest($1::shardbus.event_write[]) k(part, type, id, lowest, highest, most)
    CROSS JOIN LATERAL (
      SELECT (state IS NOT NULL)::int::bigint AS has_state, greatest(revision, (
          SELECT revision FROM shardbus.events WHERE (type, id) = (k.type, k.id)
          ORDER BY revision DESC LIMIT 1)) AS revision, (
          SELECT revision FROM shardbus.events
          WHERE (type, id) = (k.type, k.id) AND revision BETWEEN lowest AND highest
          ORDER BY revision)" +
         order + R"( LIMIT 1) AS near
      FROM shardbus.entities WHERE (type, id) = (k.type, k.id) OFFSET 0) e
    LEFT JOIN LATERAL (
      SELECT *, row_number() OVER w AS place, sum(length(data)) OVER w - length(data) AS before
      FROM shardbus.events WHERE (type, id) = (k.type, k.id)
        AND revision BETWEEN greatest(lowest, e.near - most) AND least(highest, e.near + most)
      WINDOW w AS (ORDER BY revision)" +
         order + R"( ROWS UNBOUNDED PRECEDING)) p
    ON place <= most AND (place <= 2 OR before <= $2::bigint))";
}

// One index scan for each range. A limit for each event bounds the bytes without a window function.
constexpr const char* kConsecutiveSql = R"(SELECT p.*, k.part
  FROM unnest($1::shardbus.event_write[]) k(part, type, id, lowest, highest, largest)
  CROSS JOIN LATERAL (
    SELECT revision, version, checksum, epoch, time_ms, data FROM shardbus.events
    WHERE (type, id) = (k.type, k.id) AND revision BETWEEN lowest AND highest
      AND length(data) <= largest OFFSET 0) p)";

Rows query_ranges(Connection& db, std::size_t ranges, const char* sql, SqlValues values) {
  constexpr std::size_t kFewRanges = 4;
  return ranges <= kFewRanges ? db.query(sql, values) : db.query_with_new_plan(sql, values);
}

// How many events kConsecutiveSql has to find; 0 if it cannot answer for this range.
std::uint64_t consecutive_count(const JournalRange& range) {
  if (!range.events_suffice || range.backwards || range.lowest > range.highest) return 0;
  return std::min<std::uint64_t>(range.limit, range.highest - range.lowest + 1);
}

// A slice stays empty if one of its events is missing or large.
std::vector<JournalSlice> read_consecutive(
    Connection& db, const RowTypes& row_types, const std::vector<JournalRange>& ranges,
    const std::function<std::int64_t(const std::string&)>& number_of) {
  std::vector<JournalSlice> slices(ranges.size());
  RowArray wanted(row_types, "event_write");
  for (std::size_t i = 0; i < ranges.size(); ++i) {
    const JournalRange& range = ranges[i];
    if (const std::uint64_t count = consecutive_count(range); count > 0) {
      wanted.add({i, number_of(range.entity.type), range.entity.id, range.lowest,
                  range.lowest + count - 1, JournalRange::kBytes / count});
    }
  }
  if (wanted.empty()) return slices;
  Rows rows = query_ranges(db, ranges.size(), kConsecutiveSql, {wanted.value()});
  while (rows.next()) add_event(rows, slices.at(rows.u64(6)));
  for (std::size_t i = 0; i < ranges.size(); ++i) {
    if (slices[i].events.size() != consecutive_count(ranges[i])) slices[i] = {};
  }
  return slices;
}

void read_anchors(Connection& db, const RowTypes& row_types,
                  const std::vector<JournalRange>& ranges,
                  const std::function<std::int64_t(const std::string&)>& number_of,
                  std::vector<JournalSlice>& slices) {
  constexpr const char* kSql = R"(SELECT k.part, r.payload
    FROM unnest($1::shardbus.event_write[]) k(part, type, id)
    CROSS JOIN LATERAL (
      SELECT payload FROM shardbus.reminders
      WHERE (type, id, name) = (k.type, k.id, $2::bytea) OFFSET 0) r)";
  RowArray wanted(row_types, "event_write");
  for (std::size_t i = 0; i < ranges.size(); ++i) {
    const JournalRange& range = ranges[i];
    if (!range.with_anchor) continue;
    wanted.add({i, number_of(range.entity.type), range.entity.id, range.lowest, range.highest,
                range.limit});
  }
  if (wanted.empty()) return;
  Rows rows = db.query_with_new_plan(kSql, {wanted.value(), sql_bytes(kAnchorName)});
  while (rows.next()) slices.at(rows.u64(0)).anchor = rows.bytes(1);
}

// The usual plan gives the rows in order, but PostgreSQL would sort them again to promise that.
void put_in_order(std::vector<Event>& events, bool backwards) {
  const auto precedes = [backwards](const Event& one, const Event& other) {
    return backwards ? one.revision > other.revision : one.revision < other.revision;
  };
  if (!std::ranges::is_sorted(events, precedes)) std::ranges::sort(events, precedes);
}

// A move leaves a copy of its rows behind. The inner limit spares any plan a sort of all marks.
constexpr const char* kBacklogSql = R"(
  SELECT due_ms, id, '', payload, CASE WHEN $6::bigint = 0 THEN 0 ELSE greatest(
      (SELECT revision FROM shardbus.entities WHERE (type, id) = ($1::bigint, r.id)),
      (SELECT revision FROM shardbus.events WHERE (type, id) = ($1, r.id)
       ORDER BY revision DESC LIMIT 1)) END
  FROM (
    WITH here AS NOT MATERIALIZED (
      SELECT due_ms, id, payload FROM shardbus.reminders
      WHERE type + 0 = $1::bigint AND due_ms BETWEEN $2::bigint AND $4::bigint
        AND (due_ms > $2 OR id >= $3::bytea)
        AND shard % 65536 NOT IN (SELECT root FROM shardbus.away WHERE type = $1))
    SELECT * FROM here
    WHERE due_ms <= coalesce((SELECT due_ms FROM here ORDER BY 1 OFFSET $5::bigint LIMIT 1), $4)
    ORDER BY due_ms, id LIMIT $5) r
  ORDER BY due_ms, id)";

// Without statistics, as after a restore, the planner would sort all remaining rows for each page.
std::vector<BacklogRow> read_rows_by_name(Connection& db, std::int64_t type,
                                          const BacklogQuery& query) {
  constexpr const char* kSql = R"(
    SELECT $4::bigint, id, name, CASE WHEN due_ms = $4::bigint THEN payload ELSE '' END, 0::bigint
    FROM shardbus.reminders WHERE type = $1::bigint AND (id, name) >= ($2::bytea, $3::bytea)
    ORDER BY id, name LIMIT $5::bigint)";
  try {
    db.script("BEGIN READ ONLY; SET LOCAL enable_sort = off; SET LOCAL jit = off");
    std::vector<BacklogRow> page = read_backlog_rows(db.query_with_new_plan(
        kSql, {type, query.from_id, *query.from_name, query.from_due, query.limit}));
    db.script("COMMIT");
    return page;
  } catch (...) {
    db.close();
    throw;
  }
}

}  // namespace

std::vector<JournalSlice> read_journal_slices(
    Connection& db, const RowTypes& row_types, const std::vector<JournalRange>& ranges,
    const std::function<std::int64_t(const std::string&)>& number_of) {
  static const std::string kForwards = journal_sql(""), kBackwards = journal_sql(" DESC");
  std::vector<JournalSlice> slices = read_consecutive(db, row_types, ranges, number_of);
  for (const bool backwards : {false, true}) {
    RowArray wanted(row_types, "event_write");
    for (std::size_t i = 0; i < ranges.size(); ++i) {
      const JournalRange& range = ranges[i];
      if (range.backwards != backwards || !slices[i].events.empty()) continue;
      wanted.add({i, number_of(range.entity.type), range.entity.id, range.lowest, range.highest,
                  range.limit});
    }
    if (wanted.empty()) continue;
    const char* const sql = (backwards ? kBackwards : kForwards).c_str();
    Rows rows = query_ranges(db, ranges.size(), sql, {wanted.value(), JournalRange::kBytes});
    while (rows.next()) {
      JournalSlice& slice = slices.at(rows.u64(8));
      slice.revision = rows.u64(6);
      slice.has_state = rows.u64(7) != 0;
      if (rows.u64(0) != 0) add_event(rows, slice);
    }
  }
  for (std::size_t i = 0; i < ranges.size(); ++i)
    put_in_order(slices[i].events, ranges[i].backwards);
  read_anchors(db, row_types, ranges, number_of, slices);
  return slices;
}

// The round trip delays the commit's replies, which only a large commit makes up for. It asks one
// of the events if there are any, because a move between databases also changes the time in
// `writers`.
std::int64_t read_commit_time(Connection& db, const std::string& cluster, const Commit& commit,
                              const std::vector<Outcome>& outcomes, TimeWanted wanted,
                              const std::function<std::int64_t(const std::string&)>& number_of) {
  constexpr std::size_t kFewestEvents = 32;
  std::size_t events = 0;
  const Fence* fence = nullptr;
  const EntityWrite* sample = nullptr;
  for (std::size_t i = 0; i < commit.shards.size(); ++i) {
    for (const EntityWrite& write : commit.shards[i].writes) {
      if (outcomes.at(i) != Outcome::committed || write.events.empty()) continue;
      events += write.events.size();
      fence = &commit.shards[i].fence;
      sample = &write;
    }
  }
  if (events < kFewestEvents && wanted != TimeWanted::always) return 0;
  if (sample == nullptr) {
    Rows row = db.query(
        "SELECT time_ms FROM shardbus.writers "
        "WHERE (writer, cluster, number) = ($1::bigint, $2, $3::bigint)",
        {commit.writer, cluster, commit.number});
    return row.next() ? row.i64(0) : 0;
  }
  Rows row = db.query_with_new_plan(
      "SELECT time_ms FROM shardbus.events "
      "WHERE (type, id, revision, epoch) = ($1::bigint, $2, $3::bigint, $4::bigint)",
      {number_of(fence->type), sample->id, sample->events.back().revision, fence->epoch});
  return row.next() ? row.i64(0) : 0;
}

std::vector<BacklogRow> read_backlog_page(Connection& db, std::int64_t type,
                                          const BacklogQuery& query) {
  if (query.from_name) return read_rows_by_name(db, type, query);
  if (query.every_entity) {
    return read_backlog_rows(
        db.query("SELECT 0, o_id, '', '', 0 FROM shardbus.scan_ids($1, $2, $3)",
                 {type, query.from_id, query.limit}));
  }
  return read_backlog_rows(
      db.query_with_new_plan(kBacklogSql, {type, query.from_due, query.from_id, query.to_due,
                                           query.limit, std::int64_t{query.with_revisions}}));
}

}  // namespace shardbus::store::postgresql
