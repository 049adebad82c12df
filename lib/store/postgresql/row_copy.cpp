#include "store/postgresql/row_copy.hpp"

#include "wire/big_endian.hpp"

namespace shardbus::store::postgresql {
namespace {

constexpr std::size_t kCopyMessageBytes = 256U << 10;
// The server buffers up to 1,000 rows of a binary COPY, however large they are.
constexpr std::size_t kCopyStatementBytes = 16U << 20;

}  // namespace

void RowCopy::put_number(std::int64_t value, unsigned width) {
  std::array<char, 8> bytes{};
  wire::store_big_endian(bytes.data(), static_cast<std::uint64_t>(value), width);
  unsent_.append(bytes.data(), width);
}

void RowCopy::put_field(std::int64_t value, unsigned width) {
  put_number(width, 4);
  put_number(value, width);
}

void RowCopy::put_field(std::string_view bytes) {
  put_number(static_cast<std::int64_t>(bytes.size()), 4);
  unsent_ += bytes;
}

void RowCopy::start(Table table) {
  finish();
  const RowShape& shape = shape_of(table);
  const std::string sql = "COPY shardbus." + shape.table + " (type, " + plain_columns(table) +
                          (shape.value.empty() ? "" : ", " + shape.value) +
                          ") FROM STDIN (FORMAT binary)";
  db_.script(sql.c_str());
  table_ = table;
  unsent_ = "PGCOPY\n\377\r\n";
  unsent_.append(9, '\0');  // the end of the signature, no flags, no extension
}

void RowCopy::add(std::int64_t type, const Row& row) {
  if (row.offset == 0) {
    if (table_ != row.table || sent_ > kCopyStatementBytes) start(row.table);
    const RowShape& shape = shape_of(row.table);
    const std::size_t fields =
        shape.numbers.size() + shape.texts.size() + (shape.value.empty() ? 2 : 3);
    put_number(static_cast<std::int64_t>(fields), 2);
    put_field(type, 4);
    put_field(row.id);
    for (std::size_t i = 0; i < shape.numbers.size(); ++i) {
      if (is_checksum(row.table, i) && row.numbers[i] == -1) {
        put_number(-1, 4);
      } else {
        put_field(row.numbers[i], shape.numbers[i] == "code" ? 4 : 8);
      }
    }
    for (std::size_t i = 0; i < shape.texts.size(); ++i) put_field(row.texts[i]);
    if (!shape.value.empty()) put_number(row.size, 4);
  }
  unsent_ += row.piece;
  if (unsent_.size() < kCopyMessageBytes) return;
  db_.send_copy(unsent_);
  sent_ += unsent_.size();
  unsent_.clear();
}

void RowCopy::finish() {
  if (!std::exchange(table_, std::nullopt)) return;
  put_number(-1, 2);
  db_.send_copy(unsent_);
  db_.end_copy(std::exchange(sent_, 0));
}

}  // namespace shardbus::store::postgresql
