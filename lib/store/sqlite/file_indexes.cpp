#include "store/sqlite/file_indexes.hpp"

namespace shardbus::store::sqlite {
namespace {

constexpr const char* kListIndexesSql = R"(
  SELECT name, index_id, revision, 0, built_to, dropped,
    (SELECT min(key) FROM index_rows WHERE index_id = i.index_id) < x'01'
  FROM indexes i JOIN types USING (type) WHERE cluster = CAST(? AS TEXT) ORDER BY index_id)";

const char* entries_sql(bool descending) {
  static const std::string kUp = R"(
    SELECT id, document, change, key
    FROM indexes CROSS JOIN index_rows INDEXED BY index_rows_by_key USING (index_id)
      CROSS JOIN view_rows USING (type, id)
    WHERE indexes.index_id = ? AND key >= ? AND key < ? ORDER BY key)";
  static const std::string kDown = kUp + " DESC";
  return (descending ? kDown : kUp).c_str();
}

void write_entry(Connection& db, std::string_view id, const IndexKey& entry) {
  db.run(
      "INSERT OR FAIL INTO index_rows VALUES (?1, ?2, ?3, ?4) "
      "ON CONFLICT (index_id, id) DO UPDATE SET change = ?3, key = ?4",
      {entry.index, sql_bytes(id), static_cast<int>(entry.change), sql_bytes(entry.key)});
}

}  // namespace

std::vector<StoredIndex> FileIndexes::list() {
  Rows rows = writer_.query(kListIndexesSql, {cluster_});
  std::vector<StoredIndex> all;
  while (rows.next()) all.push_back(read_stored_index(rows));
  return all;
}

bool FileIndexes::add(const std::string& type, std::uint64_t id, std::uint64_t revision) {
  Transaction transaction(writer_, Transaction::Mode::write);
  const std::int64_t added = writer_.run(
      "INSERT OR IGNORE INTO indexes SELECT ?, type, ?, x'', 0 FROM types "
      "WHERE cluster = CAST(? AS TEXT) AND name = CAST(? AS TEXT)",
      {id, revision, cluster_, type});
  transaction.commit();
  return added > 0;
}

bool FileIndexes::drop(std::uint64_t id) {
  Transaction transaction(writer_, Transaction::Mode::write);
  const std::int64_t removed = writer_.run(
      "DELETE FROM index_rows WHERE index_id = ?1 AND id IN "
      "(SELECT id FROM index_rows WHERE index_id = ?1 LIMIT ?2)",
      {id, kPruneRows});
  writer_.run(removed > 0 ? "UPDATE indexes SET dropped = 1 WHERE index_id = ?"
                          : "DELETE FROM indexes WHERE index_id = ?",
              {id});
  transaction.commit();
  return true;
}

ScanPage FileIndexes::unbuilt(std::uint64_t id, const Scan& range) {
  return read_scan(range, writer_.query("SELECT id, document, 1 FROM view_rows WHERE type = "
                                        "(SELECT type FROM indexes WHERE index_id = ?) "
                                        "AND id >= ? ORDER BY id",
                                        {id, range.from}));
}

bool FileIndexes::fill(const StoredIndex& index, const std::vector<PendingEntry>& entries,
                       const std::optional<std::string>& built_to) {
  Transaction transaction(writer_, Transaction::Mode::write);
  for (const PendingEntry& entry : entries)
    write_entry(writer_, entry.id, {index.id, KeyChange::reordered, entry.key});
  writer_.run("UPDATE indexes SET built_to = ? WHERE index_id = ?",
              {sql_optional(built_to), index.id});
  transaction.commit();
  return index.built_to || !entries.empty();
}

std::vector<PendingEntry> FileIndexes::unkeyed(std::uint64_t id, std::uint32_t limit) {
  Rows rows = writer_.query(entries_sql(false), {id, sql_bytes({}), sql_bytes(kLowestIndexKey)});
  std::vector<PendingEntry> entries;
  for (std::size_t bytes = 0; entries.size() < limit && bytes < kScanBytes && rows.next();) {
    entries.push_back({rows.bytes(0), rows.bytes(1), rows.bytes(3)});
    bytes += entries.back().view.size();
  }
  return entries;
}

IndexEntries FileIndexes::read(const IndexRead& read) {
  const Transaction snapshot(reader_, Transaction::Mode::read);
  if (reader_.number("SELECT built_to IS NULL AND NOT dropped FROM indexes WHERE index_id = ?",
                     {read.index}) == 0)
    return {IndexEntries::State::unbuilt};
  IndexEntries found;
  std::size_t bytes = 0;
  for (const auto& [low, high, limit] : read.ranges) {
    Rows rows = reader_.query(entries_sql(read.descending), {read.index, low, high});
    for (std::uint32_t left = limit; left > 0 && rows.next(); --left) {
      bytes += IndexRead::kEntryBytes + rows.view(1).size();
      if (bytes > IndexRead::kBytesMax) return {IndexEntries::State::too_large};
      found.entries.push_back(
          {rows.bytes(0), rows.bytes(1), static_cast<KeyChange>(rows.i64(2)), left == 1});
    }
  }
  return found;
}

EntryWriter::EntryWriter(Connection& db, std::int64_t type) : db_(db) {
  Rows rows = db.query("SELECT index_id, dropped FROM indexes WHERE type = ?", {type});
  while (rows.next()) indexes_.emplace_back(rows.u64(0), rows.i64(1) != 0);
}

void EntryWriter::follow(std::string_view id, const KeyedView& view) {
  for (const auto& [index, dropped] : indexes_) {
    const IndexKey entry = view.find(index).value_or(IndexKey{index, KeyChange::unkeyed});
    if (dropped || view.json().empty()) {
      db_.run("DELETE FROM index_rows WHERE index_id = ? AND id = ?", {index, sql_bytes(id)});
    } else if (entry.change != KeyChange::none) {
      write_entry(db_, id, entry);
    }
  }
}

}  // namespace shardbus::store::sqlite
