#include "store/databases/row_table.hpp"

#include "base/hash.hpp"
#include "store/databases/away.hpp"
#include "store/postgresql/schema.hpp"

namespace shardbus::store::databases {
namespace {

// The row `t` without its first column, the type, whose number differs between databases.
constexpr const char* kRowBody = "substr(t::text, length(t.type::text) + 2)";

// Those of the four expressions that belong to a column of the key.
std::string key_list(const RowTable::Columns& columns, const std::array<std::string, 4>& texts) {
  const std::array used{&columns.shard, &columns.id, &columns.number, &columns.name};
  std::string list;
  for (std::size_t i = 0; i < used.size(); ++i) {
    if (!used[i]->empty()) list += (list.empty() ? "" : ", ") + texts[i];
  }
  return list;
}

std::string or_null(const std::string& column) {
  return column.empty() ? "NULL::bigint" : column;
}

// A dry run does not migrate the schema.
bool lacks_table(const Side& side, const RowTable::Columns& columns) {
  return columns.table == "view_rows" && !side.row_types.contains("view_write");
}

}  // namespace

Side::Side(Connection& connection, std::int64_t type_number)
    : db(connection), type(type_number), row_types(postgresql::read_row_types(connection)) {}

const std::vector<RowTable>& RowTable::all() {
  static const std::vector<RowTable> kAll{
      RowTable({.table = "entities", .id = "id", .value = "state"}),
      RowTable({.table = "events", .id = "id", .number = "revision", .value = "data"}),
      RowTable({.table = "operations",
                .id = "id",
                .name = "operation",
                .value = "reply",
                .expiry = "expires_ms"}),
      RowTable({.table = "outbox", .id = "id", .number = "sequence", .value = "payload"}),
      RowTable({.table = "reminders", .id = "id", .name = "name", .value = "payload"}),
      RowTable({.table = "remembered", .shard = "shard", .id = "id", .value = "id"}),
      RowTable({.table = "partitions", .shard = "root", .name = "layout", .value = "map"}),
      RowTable({.table = "view_rows", .id = "id", .value = "document"})};
  return kAll;
}

RowTable::RowTable(Columns columns) : columns_(std::move(columns)) {
  const Columns& c = columns_;
  const std::string table = "shardbus." + c.table;
  const std::string key = key_list(c, {c.shard, c.id, c.number, c.name});
  const std::string of_type = " FROM " + table + " t WHERE type = $1::bigint";
  const std::string by_key = of_type + " AND (" + key + ") = (" +
                             key_list(c, {"k.type", "k.id", "k.part", "k.name"}) + ")";
  count_ = "SELECT count(*)" + of_type;
  list_ = "WITH typed AS (SELECT $2::bigint, $3::bytea, $4::bigint, $5::bytea) SELECT " +
          or_null(c.shard) + ", " + or_null(c.id) + ", " + or_null(c.number) + ", " +
          or_null(c.name) + ", CASE WHEN $7::bigint <> 0 THEN md5(" + kRowBody + ") END, " +
          or_null(c.expiry) + " < (SELECT shardbus.now_ms()) + 60000" + of_type + " AND (" + key +
          ") >= (" + key_list(c, {"$2", "$3", "$4", "$5"}) + ") ORDER BY " + key + " LIMIT $6";
  fetch_ = std::string("SELECT (SELECT ") + kRowBody + " FROM " + table +
           " t WHERE ctid = place) FROM (SELECT place, ordinality, sum(size) OVER (ORDER BY "
           "ordinality ROWS UNBOUNDED PRECEDING) - coalesce(size, 0) AS before "
           "FROM unnest($2::shardbus.named[]) WITH ORDINALITY k LEFT JOIN LATERAL (SELECT ctid AS "
           "place, length(" +
           c.value + ") AS size" + by_key +
           " LIMIT 1) r ON true) sized WHERE coalesce(before, 0) < $3::bigint ORDER BY ordinality";
  remove_ = "DELETE FROM " + table + " WHERE ctid = ANY (ARRAY(SELECT (SELECT ctid" + by_key +
            ") FROM unnest($2::shardbus.named[]) k))";
  insert_ = "INSERT INTO " + table + " SELECT * FROM unnest(ARRAY(SELECT ('(' || $1::bigint || " +
            "convert_from(name, 'SQL_ASCII'))::" + table + " FROM unnest($2::shardbus.named[])))";
}

// An id that was remembered before a restart with more shards may be under a higher number.
std::uint32_t RowTable::root(const RowKey& key, std::uint32_t shard_count) const {
  if (columns_.shard.empty()) return shard_of(key.id, shard_count).value;
  if (columns_.id.empty() && key.shard == kMapCopyRoot) return kMapCopyRoot;
  return root_of(static_cast<std::uint32_t>(key.shard)) % shard_count;
}

std::uint64_t RowTable::count(Side& side) const {
  if (lacks_table(side, columns_)) return 0;
  Rows row = side.db.query(count_.c_str(), {side.type});
  row.next();
  return row.u64(0);
}

std::vector<ListedRow> RowTable::list(Side& side, const std::optional<RowKey>& after,
                                      std::uint32_t limit, bool digests) const {
  if (lacks_table(side, columns_)) return {};
  const RowKey from = after.value_or(RowKey{.number = INT64_MIN});
  Rows rows = side.db.query(
      list_.c_str(), {side.type, from.shard, from.id, from.number, from.name, limit + 1, digests});
  std::vector<ListedRow> listed;
  while (listed.size() < limit && rows.next()) {
    RowKey key{rows.i64(0), rows.bytes(1), rows.i64(2), rows.bytes(3)};
    if (key != after) listed.push_back({std::move(key), rows.bytes(4), rows.i64(5) != 0});
  }
  return listed;
}

postgresql::RowArray RowTable::key_array(const Side& side, std::span<const RowKey> keys) {
  postgresql::RowArray array(side.row_types, "named");
  for (const RowKey& key : keys) array.add({key.number, key.shard, key.id, key.name});
  return array;
}

RowTable::Fetched RowTable::fetch(Side& side, std::span<const RowKey> keys,
                                  std::size_t bytes) const {
  Rows rows = side.db.query(fetch_.c_str(), {side.type, key_array(side, keys).value(), bytes});
  Fetched fetched;
  for (; rows.next(); ++fetched.keys) {
    if (!rows.is_null(0)) fetched.bytes += fetched.rows.emplace_back(rows.view(0)).size();
  }
  return fetched;
}

void RowTable::remove(Side& side, std::span<const RowKey> keys) const {
  side.db.query(remove_.c_str(), {side.type, key_array(side, keys).value()});
}

void RowTable::insert(Side& side, const std::vector<std::string>& rows) const {
  if (rows.empty()) return;
  postgresql::RowArray array(side.row_types, "named");
  for (const std::string& row : rows) array.add({{}, {}, {}, row});
  side.db.query(insert_.c_str(), {side.type, array.value()});
}

}  // namespace shardbus::store::databases
