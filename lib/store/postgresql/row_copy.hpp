// Sends rows with binary COPY, which takes a value in pieces. Errors are thrown as ResultError.
#pragma once

#include "store/postgresql/connection.hpp"
#include "store/row_shapes.hpp"

namespace shardbus::store::postgresql {

class RowCopy {
 public:
  explicit RowCopy(Connection& connection) : db_(connection) {}

  // For tables with ids. `type` is the number of the row's type.
  void add(std::int64_t type, const Row& row);
  // Must precede any other use of the connection.
  void finish();

 private:
  void start(Table table);
  void put_number(std::int64_t value, unsigned width);
  void put_field(std::int64_t value, unsigned width);
  void put_field(std::string_view bytes);

  Connection& db_;
  std::optional<Table> table_;
  std::string unsent_;
  std::size_t sent_ = 0;  // by this statement
};

}  // namespace shardbus::store::postgresql
