#include "store/row_shapes.hpp"

#include <charconv>

namespace shardbus::store {

const RowShape& shape_of(Table table) {
  static const std::array<RowShape, kTables.size()> kShapes{{
      {"types", "name", {}, {"layout"}},
      {"leases", "shard", {"shard", "epoch"}},
      {"partitions", "layout, root", {"root", "version"}, {"layout"}, "map"},
      {"entities",
       "id",
       {"revision", "epoch", "state_revision", "version", "checksum"},
       {},
       "state"},
      {"events",
       "id, revision",
       {"revision", "epoch", "time_ms", "version", "checksum"},
       {},
       "data"},
      {"operations",
       "id, operation",
       {"expires_ms", "fingerprint", "code"},
       {"operation"},
       "reply"},
      {"outbox",
       "id, sequence",
       {"sequence", "shard", "created_ms"},
       {"layout", "to_type", "to_id", "method", "headers"},
       "payload"},
      {"reminders",
       "id, name",
       {"shard", "due_ms", "period_ms"},
       {"name", "layout", "method"},
       "payload"},
      {"remembered", "shard, id", {"shard"}},
      {"dead_letters",
       "number",
       {"number", "time_ms", "code", "sequence", "created_ms"},
       {"error", "to_type", "to_id", "method", "headers"},
       "payload"},
      {"view_rows", "id", {}, {}, "document"},
  }};
  const std::size_t index = static_cast<std::size_t>(table) - 1;
  if (index >= kShapes.size()) {
    fail(Errc::invalid_argument, "there is no table " + std::to_string(index + 1));
  }
  return kShapes[index];
}

std::string plain_columns(Table table) {
  std::string list = has_id(table) ? ", id" : "";
  for (const std::string& name : shape_of(table).numbers) list += ", " + name;
  for (const std::string& name : shape_of(table).texts) list += ", " + name;
  return list.substr(2);
}

bool is_checksum(Table table, std::size_t number) {
  return number == 4 && (table == Table::entities || table == Table::events);
}

int read_plain_columns(const SqlRow& from, Row& row) {
  const RowShape& shape = shape_of(row.table);
  int column = 0;
  if (has_id(row.table)) row.id = from.view(column++);
  for (std::size_t i = 0; i < shape.numbers.size(); ++i, ++column) {
    row.numbers[i] = is_checksum(row.table, i) && from.is_null(column) ? -1 : from.i64(column);
  }
  for (std::size_t i = 0; i < shape.texts.size(); ++i) row.texts[i] = from.view(column++);
  return column;
}

void PieceOrder::add(const Row& row) {
  const auto length = static_cast<std::int64_t>(row.piece.size());
  const bool follows =
      row.offset == next_ && (next_ == 0 || (row.table == table_ && row.size == size_));
  const bool optional = row.table == Table::entities && row.size == -1;
  const bool fits =
      shape_of(row.table).value.empty() || optional
          ? row.size == -1 && length == 0
          : row.size >= next_ + length && row.size < INT32_MAX && (length > 0 || row.size == 0);
  if (!follows || !fits) {
    fail(error_, "a row of " + shape_of(row.table).table + " has a piece of " +
                     std::to_string(length) + " bytes at " + std::to_string(row.offset) +
                     " that does not fit its value of " + std::to_string(row.size) + " bytes");
  }
  table_ = row.table;
  size_ = row.size;
  next_ = row.complete() ? 0 : next_ + length;
}

void PieceOrder::expect_complete() const {
  if (next_ != 0) fail(error_, "a row of " + shape_of(table_).table + " lacks part of its value");
}

std::uint32_t any_shard_count(std::string_view layout) {
  std::uint32_t count = 0;
  const char* end = std::from_chars(layout.data(), layout.data() + layout.size(), count).ptr;
  layout.remove_prefix(static_cast<std::size_t>(end - layout.data()));
  return layout.starts_with(" shards") && count <= kFamilyStride ? count : 0;
}

std::uint32_t standard_shard_count(std::string_view layout) {
  const std::uint32_t count = any_shard_count(layout);
  return layout == std::to_string(count) + " shards" ? count : 0;
}

}  // namespace shardbus::store
