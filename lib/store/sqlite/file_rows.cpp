// RowDatabase on a SQLite file.
#include <set>

#include "store/row_shapes.hpp"
#include "store/sqlite/file_indexes.hpp"
#include "store/sqlite/file_lock.hpp"
#include "store/sqlite/schema.hpp"

namespace shardbus::store::sqlite {
namespace {

// `length` reads only the header of a blob, but counts characters in a value repaired as text.
std::string select_rows_sql(Table table, bool one_id) {
  const RowShape& shape = shape_of(table);
  std::string sql = "SELECT " + plain_columns(table);
  if (const std::string& value = shape.value; !value.empty()) {
    sql += ", CASE typeof(" + value + ") WHEN 'text' THEN length(CAST(" + value +
           " AS BLOB)) ELSE length(" + value + ") END, CASE WHEN length(" + value +
           ") <= ?2 THEN " + value + " END, " + (table == Table::entities ? "entity" : "rowid");
  }
  sql += " FROM " + shape.table;
  if (table == Table::entities) sql += " LEFT JOIN states USING (entity)";
  return sql + " WHERE type = ?1 AND ?2 NOTNULL" + (one_id ? " AND id = ?3" : "") + " ORDER BY " +
         shape.key;
}

// The value is ?1, or else ?2 zero bytes that are filled in later. SQLite allocates none of them
// if they end the row.
std::string insert_row_sql(Table table) {
  const RowShape& shape = shape_of(table);
  const std::size_t count = (has_id(table) ? 2 : 1) + shape.numbers.size() + shape.texts.size();
  std::string columns = "type, " + plain_columns(table);
  std::string values = "?3";
  for (std::size_t i = 1; i < count; ++i) values += ", ?" + std::to_string(3 + i);
  if (!shape.value.empty()) {
    columns += ", " + shape.value;
    values += ", CASE WHEN ?2 THEN zeroblob(?2) ELSE ?1 END";
  }
  return "INSERT INTO " + shape.table + " (" + columns + ") VALUES (" + values + ")";
}

struct CloseBlob {
  void operator()(sqlite3_blob* blob) const { sqlite3_blob_close(blob); }
};
using Blob = std::unique_ptr<sqlite3_blob, CloseBlob>;

class FileRows final : public RowDatabase {
 public:
  explicit FileRows(DriverOptions options) : options_(std::move(options)) {}

  [[nodiscard]] Description describe() const override {
    return {"sqlite", options_.location, identity_, schema_};
  }

  std::int64_t begin_read() override {
    transaction_.emplace(db_, Transaction::Mode::read);
    db_.number("SELECT version FROM meta");  // takes the snapshot
    return unix_now_ms();
  }
  std::int64_t begin_read_and_pause_commits() override {
    fail(Errc::invalid_argument, "a SQLite file is never one of several databases; use begin_read");
  }
  void resume_commits() override {}

  void read(const Selection& selection, const Sink& sink) override {
    order_.expect_complete();
    const Table table = selection.table;
    if (table == Table::types) return read_types(sink);
    if (table == Table::partitions && schema_ == 1) return;
    if (selection.table == Table::views && schema_ < kViewsVersion) return;
    const std::int64_t of = type(selection.type);
    const std::size_t limit = selection.values ? kPieceBytes : 0;
    if (!selection.ids || !has_id(table)) {
      Rows rows = db_.query(keep(select_rows_sql(table, false)), {of, limit});
      return emit(rows, selection, sink);
    }
    const std::set<std::string, std::less<>> ids(selection.ids->begin(), selection.ids->end());
    if (!shape_of(table).key.starts_with("id")) {  // No index leads to an id.
      Rows rows = db_.query(keep(select_rows_sql(table, false)), {of, limit});
      return emit(rows, selection, [&](const Row& row) {
        if (ids.contains(row.id)) sink(row);
      });
    }
    const char* sql = keep(select_rows_sql(table, true));
    for (const std::string& id : ids) {
      Rows rows = db_.query(sql, {of, limit, id});
      emit(rows, selection, sink);
    }
  }

  std::int64_t begin_write() override {
    if (options_.read_only) fail(Errc::store_unavailable, "the store was opened read-only");
    transaction_.emplace(db_, Transaction::Mode::write);
    letters_ =
        LetterNumbers(db_.number("SELECT seq FROM sqlite_sequence WHERE name = 'dead_letters'"));
    return unix_now_ms();
  }

  void write(const Row& row) override {
    order_.add(row);
    if (row.offset == 0 && insert(row) && !row.complete()) {
      blob_ = open_blob(row.table, sqlite3_last_insert_rowid(db_.handle()), true);
    }
    if (row.table == Table::views)  // any view without keys makes the entries unkeyed
      EntryWriter(db_, ensure_type(row.type)).follow(row.id, KeyedView("{}"));
    if (!blob_) return;
    check(sqlite3_blob_write(blob_.get(), row.piece.data(), static_cast<int>(row.piece.size()),
                             static_cast<int>(row.offset)));
    if (row.complete()) blob_.reset();
  }

  void remove(Table table, const std::string& name, const std::vector<std::string>& ids) override {
    order_.expect_complete();
    if (!has_id(table)) fail(Errc::invalid_argument, shape_of(table).table + " has no ids");
    const std::int64_t of = type(name);
    if (!shape_of(table).key.starts_with("id")) return remove_by_scan(table, of, ids);
    const char* sql = keep("DELETE FROM " + shape_of(table).table + " WHERE type = ? AND id = ?");
    for (const std::string& id : ids) {
      if (table == Table::entities) {
        db_.run(
            "DELETE FROM states WHERE entity = (SELECT entity FROM entities WHERE type = ? AND id "
            "= ?)",
            {of, id});
      }
      db_.run(sql, {of, id});
      if (table == Table::views) EntryWriter(db_, of).follow(id, KeyedView(""));
    }
  }

  void set_restoring(bool restoring) override {
    db_.run(
        restoring ? "REPLACE INTO restores VALUES (?)" : "DELETE FROM restores WHERE cluster = ?",
        {options_.cluster});
  }
  bool restoring() override { return is_restoring(db_, options_); }

  void commit() override {
    order_.expect_complete();
    if (!transaction_) fail(Errc::invalid_argument, "no transaction is open; begin one first");
    transaction_->commit();
    transaction_.reset();
  }

 private:
  // The connection knows a statement by the address of its text.
  const char* keep(std::string sql) { return texts_.insert(std::move(sql)).first->c_str(); }
  void check(int code) const {
    if (code != SQLITE_OK) db_.raise(code);
  }

  std::int64_t type(std::string_view name) {
    return db_.number(
        "SELECT type FROM types WHERE cluster = CAST(? AS TEXT) AND name = CAST(? AS TEXT)",
        {options_.cluster, sql_bytes(name)});
  }

  std::int64_t ensure_type(std::string_view name) {
    if (last_type_ != 0 && name == last_type_name_) return last_type_;
    db_.run("INSERT OR IGNORE INTO types VALUES (NULL, CAST(? AS TEXT), CAST(? AS TEXT), x'')",
            {options_.cluster, sql_bytes(name)});
    last_type_name_ = name;
    return last_type_ = type(name);
  }

  // No index of these tables leads to an id, so a statement for each id would read them each time.
  void remove_by_scan(Table table, std::int64_t of, const std::vector<std::string>& ids) {
    const std::set<std::string_view> unwanted(ids.begin(), ids.end());
    const std::string& key = shape_of(table).numbers.front();
    const std::string from = " FROM " + shape_of(table).table + " WHERE type = ?";
    const char* sql = keep("DELETE" + from + " AND " + key + " = ? AND id = ?");
    const char* scan = keep("SELECT " + key + ", id" + from);
    for (Rows rows = db_.query(scan, {of}); rows.next();) {
      if (unwanted.contains(rows.view(1))) db_.run(sql, {of, rows.i64(0), rows.bytes(1)});
    }
  }

  void read_types(const Sink& sink) {
    Rows rows =
        db_.query("SELECT name, layout FROM types WHERE cluster = CAST(? AS TEXT) ORDER BY name",
                  {options_.cluster});
    while (rows.next()) sink({.type = rows.view(0), .texts = {rows.view(1)}});
  }

  Blob open_blob(Table table, std::int64_t rowid, bool writable) {
    const RowShape& shape = shape_of(table);
    sqlite3_blob* blob = nullptr;
    check(sqlite3_blob_open(db_.handle(), "main",
                            table == Table::entities ? "states" : shape.table.c_str(),
                            shape.value.c_str(), rowid, writable ? 1 : 0, &blob));
    return Blob(blob);
  }

  void emit(Rows& rows, const Selection& selection, const Sink& sink) {
    const bool has_value = !shape_of(selection.table).value.empty();
    std::string piece;
    while (rows.next()) {
      Row row{selection.table, selection.type};
      const int column = read_plain_columns(rows, row);
      if (has_value && !rows.is_null(column)) row.size = rows.i64(column);
      if (!selection.values || row.size <= static_cast<std::int64_t>(kPieceBytes)) {
        if (selection.values && row.size > 0) row.piece = rows.view(column + 1);
        sink(row);
        continue;
      }
      const Blob blob = open_blob(row.table, rows.i64(column + 2), false);
      for (; row.offset < row.size; row.offset += static_cast<std::int64_t>(kPieceBytes)) {
        piece.resize(std::min(kPieceBytes, static_cast<std::size_t>(row.size - row.offset)));
        check(sqlite3_blob_read(blob.get(), piece.data(), static_cast<int>(piece.size()),
                                static_cast<int>(row.offset)));
        row.piece = piece;
        sink(row);
      }
    }
  }

  // False if it added no row that could take a value.
  bool insert(const Row& row) {
    const std::int64_t of = ensure_type(row.type);
    const auto& numbers = row.numbers;
    const SqlValue text = sql_bytes(row.texts[0]);
    std::vector<SqlValue> values{row.size < 0 ? SqlValue() : sql_bytes(row.piece),
                                 row.complete() ? 0 : row.size};
    switch (row.table) {
      case Table::types:
        db_.run("UPDATE types SET layout = ? WHERE type = ?", {text, of});
        return false;
      case Table::leases:
        db_.run(
            "INSERT INTO leases VALUES (?1, ?2, ?3, 0, x'', 0, 0, 0) ON CONFLICT (type, shard) "
            "DO UPDATE SET epoch = max(epoch, ?3), held = 0",
            {of, numbers[0], numbers[1]});
        // An archive has no floor; see "The floor of epochs" in ../README.md.
        raise_epoch_floor(db_, static_cast<std::uint64_t>(std::max<std::int64_t>(numbers[1], 0)));
        return false;
      case Table::partitions:
        db_.run("DELETE FROM partitions WHERE (type, layout, root) = (?, ?, ?) AND version < ?",
                {of, text, numbers[0], numbers[1]});
        if (db_.number("SELECT 1 FROM partitions WHERE (type, layout, root) = (?, ?, ?)",
                       {of, text, numbers[0]}) != 0) {
          return false;
        }
        break;
      case Table::entities:
        db_.run("INSERT INTO entities VALUES (NULL, ?, ?, ?, ?)",
                {of, sql_bytes(row.id), numbers[0], numbers[1]});
        db_.run(
            "INSERT INTO states VALUES (last_insert_rowid(), ?3, ?4, nullif(?5, -1), "
            "CASE WHEN ?2 THEN zeroblob(?2) ELSE ?1 END)",
            {values[0], values[1], numbers[2], numbers[3], numbers[4]});
        return true;
      case Table::events:
        // In PostgreSQL an entity's row may lag behind its events. Here it alone has the revision.
        db_.run(
            "UPDATE entities SET revision = ?3, epoch = ?4 "
            "WHERE type = ?1 AND id = ?2 AND revision < ?3",
            {of, sql_bytes(row.id), numbers[0], numbers[1]});
        break;
      default:
        break;
    }
    values.emplace_back(of);
    add_plain_values(row, values);
    const char*& sql = inserts_.at(static_cast<std::size_t>(row.table) - 1);
    if (sql == nullptr) sql = keep(insert_row_sql(row.table));
    db_.query_with(sql, values).next();
    return true;
  }

  void add_plain_values(const Row& row, std::vector<SqlValue>& values) {
    const RowShape& shape = shape_of(row.table);
    if (has_id(row.table)) values.push_back(sql_bytes(row.id));
    for (std::size_t i = 0; i < shape.numbers.size(); ++i) {
      const bool letter = row.table == Table::dead_letters && i == 0;
      const std::int64_t number = letter ? letters_.assign(row.numbers[i]) : row.numbers[i];
      values.push_back(is_checksum(row.table, i) && number == -1 ? SqlValue() : SqlValue(number));
    }
    for (std::size_t i = 0; i < shape.texts.size(); ++i) values.push_back(sql_bytes(row.texts[i]));
  }

  DriverOptions options_;
  FileLock lock_{options_};
  std::set<std::string> texts_;
  Connection db_{options_};
  std::string identity_ = prepare_file(db_, options_);
  std::uint32_t schema_ = schema_version(db_);
  std::optional<Transaction> transaction_;
  Blob blob_;  // of the value that is being written
  PieceOrder order_{Errc::invalid_argument};
  std::array<const char*, kTables.size()> inserts_{};
  LetterNumbers letters_{0};
  std::string last_type_name_;
  std::int64_t last_type_ = 0;
};

}  // namespace
}  // namespace shardbus::store::sqlite

namespace shardbus::store {

std::unique_ptr<RowDatabase> open_sqlite_rows(DriverOptions options) {
  return std::make_unique<sqlite::FileRows>(std::move(options));
}

}  // namespace shardbus::store
