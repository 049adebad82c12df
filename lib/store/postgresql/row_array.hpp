// An array of a composite type, in PostgreSQL's binary format.
#pragma once

#include <map>

#include "store/sql_rows.hpp"

namespace shardbus::store::postgresql {

// A composite type of the schema. Its fields are bigint or bytea.
struct RowType {
  std::uint32_t oid = 0;
  std::vector<std::uint32_t> field_oids;
};
using RowTypes = std::map<std::string, RowType, std::less<>>;

class RowArray {
 public:
  // `name` is a literal. An older schema may lack the type, as long as no row is added.
  RowArray(const RowTypes& types, std::string_view name);

  // Fields that are left out at the end are NULL.
  void add(SqlValues fields);
  [[nodiscard]] bool empty() const { return rows_ == 0; }
  // NULL if there are no rows.
  [[nodiscard]] SqlValue value() const { return empty() ? SqlValue() : SqlValue(bytes_); }

 private:
  std::string_view name_;
  const RowType* type_ = nullptr;
  std::string bytes_;
  std::uint32_t rows_ = 0;
};

}  // namespace shardbus::store::postgresql
