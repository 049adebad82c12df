// The queries of JournalReader and BacklogReader. Errors are thrown as ResultError.
#pragma once

#include "store/sqlite/tables.hpp"

namespace shardbus::store::sqlite {

inline JournalSlice read_journal_slice(Connection& db, std::int64_t type,
                                       const JournalRange& range) {
  JournalSlice slice;
  Rows rows =
      db.query(range.backwards
                   ? "SELECT revision, version, checksum, epoch, time_ms, data FROM events "
                     "WHERE type = ? AND id = ? AND revision BETWEEN ? AND ? ORDER BY revision DESC"
                   : "SELECT revision, version, checksum, epoch, time_ms, data FROM events "
                     "WHERE type = ? AND id = ? AND revision BETWEEN ? AND ? ORDER BY revision",
               {type, range.entity.id, range.lowest, range.highest});
  for (std::size_t bytes = 0; range.takes_more(slice.events.size(), bytes) && rows.next();) {
    add_event(rows, slice);
    bytes += slice.events.back().data.size();
  }
  if (range.with_anchor) {
    Rows row = db.query("SELECT payload FROM reminders WHERE type = ? AND id = ? AND name = ?",
                        {type, range.entity.id, sql_bytes(kAnchorName)});
    if (row.next()) slice.anchor = row.bytes(0);
  }
  if (!range.needs_entity(slice.events)) return slice;
  Rows entity = db.query(
      "SELECT revision, typeof(state) <> 'null' FROM entities LEFT JOIN states USING (entity) "
      "WHERE type = ? AND id = ?",
      {type, range.entity.id});
  if (!entity.next()) return {};
  slice.revision = entity.u64(0);
  slice.has_state = entity.u64(1) != 0;
  return slice;
}

inline std::vector<BacklogRow> read_backlog_page(Connection& db, std::int64_t type,
                                                 const BacklogQuery& query) {
  static constexpr const char* kSql = R"(
    SELECT due_ms, id, NULL, payload,
      CASE WHEN ?6 THEN (SELECT revision FROM entities WHERE type = ?1 AND id = r.id) ELSE 0 END
    FROM reminders r INDEXED BY reminders_by_time
    WHERE type = ?1 AND due_ms BETWEEN ?2 AND ?4 AND (due_ms > ?2 OR id >= ?3)
    ORDER BY due_ms, id LIMIT ?5)";
  static constexpr const char* kByNameSql = R"(
    SELECT ?4, id, name, CASE WHEN due_ms = ?4 THEN payload END, 0 FROM reminders
    WHERE type = ?1 AND (id, name) >= (?2, ?3) ORDER BY id, name LIMIT ?5)";
  if (query.from_name) {
    return read_backlog_rows(
        db.query(kByNameSql, {type, query.from_id, *query.from_name, query.from_due, query.limit}));
  }
  if (query.every_entity) {
    return read_backlog_rows(db.query(
        "SELECT 0, id, NULL, NULL, 0 FROM entities WHERE type = ? AND id >= ? ORDER BY id LIMIT ?",
        {type, query.from_id, query.limit}));
  }
  return read_backlog_rows(db.query(kSql, {type, query.from_due, query.from_id, query.to_due,
                                           query.limit, std::int64_t{query.with_revisions}}));
}

}  // namespace shardbus::store::sqlite
