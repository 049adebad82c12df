// The columns behind each Table, from which the drivers of RowDatabase build their SQL.
#pragma once

#include "shardbus/store_rows.hpp"
#include "store/drivers.hpp"
#include "store/sql_rows.hpp"

namespace shardbus::store {

struct RowShape {
  std::string table;
  std::string key;  // the order of a type's rows
  std::vector<std::string> numbers;
  std::vector<std::string> texts{};
  std::string value{};  // empty: none
};
const RowShape& shape_of(Table table);

// "id, a, b": the id if the table has one, the numbers and the texts.
std::string plain_columns(Table table);
// Takes those columns from the start of a result row. Returns the next column.
int read_plain_columns(const SqlRow& from, Row& row);
// Whether this number of the table is a checksum, for which -1 stands for NULL.
bool is_checksum(Table table, std::size_t number);

// Checks that the pieces of each value come whole and in order. Throws ResultError.
class PieceOrder {
 public:
  explicit PieceOrder(Errc error) : error_(error) {}
  void add(const Row& row);
  void expect_complete() const;

 private:
  Errc error_;
  Table table_ = Table::types;
  std::int64_t size_ = 0;
  std::int64_t next_ = 0;  // 0: no value is open
};

// Numbers the dead letters that one transaction writes, as RowDatabase::write describes.
class LetterNumbers {
 public:
  explicit LetterNumbers(std::int64_t used) : used_(used), last_(used) {}
  std::int64_t assign(std::int64_t wanted) {
    const std::int64_t number = wanted > 0 ? used_ + std::min(wanted, INT64_MAX / 2) : last_ + 1;
    last_ = std::max(last_, number);
    return number;
  }
  [[nodiscard]] std::int64_t last() const { return last_; }

 private:
  std::int64_t used_;
  std::int64_t last_;
};

// The shard count that a layout names, with any partitioner; 0 if it names none.
std::uint32_t any_shard_count(std::string_view layout);

// These exist only if their driver was built. They throw ResultError.
std::unique_ptr<RowDatabase> open_sqlite_rows(DriverOptions options);
std::unique_ptr<RowDatabase> open_postgresql_rows(DriverOptions options);

}  // namespace shardbus::store
