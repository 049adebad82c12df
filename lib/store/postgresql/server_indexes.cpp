#include "store/postgresql/server_indexes.hpp"

namespace shardbus::store::postgresql {

std::vector<StoredIndex> ServerIndexes::list() {
  Rows rows = db_.query("SELECT * FROM shardbus.list_indexes($1)", {cluster_});
  std::vector<StoredIndex> all;
  while (rows.next()) all.push_back(read_stored_index(rows));
  return all;
}

bool ServerIndexes::add(const std::string& type, std::uint64_t id, std::uint64_t revision) {
  const Rows added =
      db_.call("CALL shardbus.add_index($1, $2, $3, $4, $5, NULL)", {cluster_, type, id, revision});
  return added.i64(0) != 0;
}

bool ServerIndexes::drop(std::uint64_t id) {
  return db_.call("CALL shardbus.drop_index($1, $2, $3, NULL)", {id, kPruneRows}).i64(0) != 0;
}

ScanPage ServerIndexes::unbuilt(std::uint64_t id, const Scan& range) {
  return read_scan(range, db_.query("SELECT *, true FROM shardbus.scan_views((SELECT type FROM "
                                    "shardbus.indexes WHERE index_id = $1), $2, $3, $4)",
                                    {id, range.from, range.limit, kScanBytes}));
}

bool ServerIndexes::fill(const StoredIndex& index, const std::vector<PendingEntry>& entries,
                         const std::optional<std::string>& built_to) {
  RowArray rows(types_, "pending_entry");
  for (const PendingEntry& entry : entries) rows.add({entry.id, entry.mark, entry.key});
  const Rows filled = db_.call("CALL shardbus.fill_index($1, $2, $3, $4, $5, $6, NULL)",
                               {index.id, index.generation, sql_optional(index.built_to),
                                sql_optional(built_to), rows.value()});
  return filled.i64(0) != 0;
}

std::vector<PendingEntry> ServerIndexes::unkeyed(std::uint64_t id, std::uint32_t limit) {
  Rows rows =
      db_.query("SELECT * FROM shardbus.unkeyed_entries($1, $2, $3)", {id, limit, kScanBytes});
  std::vector<PendingEntry> entries;
  while (rows.next()) entries.push_back({rows.bytes(0), rows.bytes(1), rows.bytes(2)});
  return entries;
}

IndexEntries ServerIndexes::read(const IndexRead& read) {
  RowArray ranges(types_, "key_range");
  for (const auto& [low, high, limit] : read.ranges) ranges.add({low, high, limit});
  Rows rows = db_.query("SELECT * FROM shardbus.read_index($1, $2, $3, $4, $5, $6)",
                        {number_of_(read.type), read.index, read.descending, ranges.value(),
                         IndexRead::kBytesMax, IndexRead::kEntryBytes});
  IndexEntries found;
  while (rows.next() && !rows.is_null(0)) {
    found.entries.push_back(
        {rows.bytes(0), rows.bytes(1), static_cast<KeyChange>(rows.i64(2)), rows.i64(3) != 0});
  }
  found.state = static_cast<IndexEntries::State>(rows.i64(2));
  found.has_all_shards = rows.i64(3) != 0;
  return found;
}

SqlValue KeyWrites::add(std::size_t part, std::int64_t type, const std::string& id,
                        const std::string& view) {
  KeyedView keys(view);
  if (!usable_ || view.empty()) return sql_bytes(keys.json());
  const auto [known, is_first] = keyed_.try_emplace(type);
  std::erase_if(known->second, [&keys](std::uint64_t index) { return !keys.find(index); });
  while (const std::optional<IndexKey> one = keys.next()) {
    empty_ = false;
    if (is_first) known->second.push_back(one->index);
    if (one->change == KeyChange::none) continue;
    rows_.add({part, one->index, static_cast<int>(one->change), id, sql_bytes(one->key)});
  }
  return sql_bytes(keys.json());
}

void KeyWrites::append_to(std::vector<SqlValue>& arguments) {
  if (empty_) return;
  keyed_text_ = "{0";
  for (const auto& [type, indexes] : keyed_) {
    for (const std::uint64_t index : indexes) keyed_text_ += "," + std::to_string(index);
  }
  keyed_text_ += '}';
  arguments.insert(arguments.end(), {keyed_text_, rows_.value()});
}

}  // namespace shardbus::store::postgresql
