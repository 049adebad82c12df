// Lists, copies and removes rows of the tables that hold a shard's data, by their keys. A row
// travels in PostgreSQL's text form, so no column can be forgotten. Errors are thrown as
// ResultError.
#pragma once

#include <span>

#include "store/databases/directory_table.hpp"
#include "store/postgresql/row_array.hpp"

namespace shardbus::store::databases {

// Each table uses some of these. They sort like its primary key.
struct RowKey {
  std::int64_t shard = 0;
  std::string id{};
  std::int64_t number = 0;
  std::string name{};

  auto operator<=>(const RowKey&) const = default;
};

struct ListedRow {
  RowKey key;
  std::string digest{};
  bool expiring = false;  // either database may remove it at any moment
};

// One type's rows in one database.
struct Side {
  Side(Connection& connection, std::int64_t type_number);

  Connection& db;
  std::int64_t type;
  postgresql::RowTypes row_types;
};

class RowTable {
 public:
  struct Columns {
    std::string table;
    std::string shard{}, id{}, number{}, name{};  // of the key; empty if it has none
    std::string value{};                          // the one that may be large
    std::string expiry{};
  };
  struct Fetched {
    std::size_t keys = 0;  // so many of the first were read
    std::size_t bytes = 0;
    std::vector<std::string> rows{};
  };

  // The change log numbers them by their position.
  static const std::vector<RowTable>& all();
  explicit RowTable(Columns columns);

  [[nodiscard]] const Columns& columns() const { return columns_; }
  [[nodiscard]] std::uint32_t root(const RowKey& key, std::uint32_t shard_count) const;

  [[nodiscard]] std::uint64_t count(Side& side) const;
  // The next rows in order. The result is short only at the end.
  [[nodiscard]] std::vector<ListedRow> list(Side& side, const std::optional<RowKey>& after,
                                            std::uint32_t limit, bool digests) const;
  // Stops after the row that takes it past `bytes`.
  [[nodiscard]] Fetched fetch(Side& side, std::span<const RowKey> keys, std::size_t bytes) const;
  void remove(Side& side, std::span<const RowKey> keys) const;
  void insert(Side& side, const std::vector<std::string>& rows) const;

  // As a parameter of the type shardbus.named[]: number, shard, id, name.
  static postgresql::RowArray key_array(const Side& side, std::span<const RowKey> keys);

 private:
  Columns columns_;
  std::string count_, list_, fetch_, remove_, insert_;  // SQL
};

}  // namespace shardbus::store::databases
