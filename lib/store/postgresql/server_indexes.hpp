// The indexes of a PostgreSQL database; version_7 has their SQL.
#pragma once

#include "store/postgresql/connection.hpp"
#include "store/postgresql/row_array.hpp"

namespace shardbus::store::postgresql {

inline bool has_indexes(const RowTypes& types) {
  return types.contains("key_write");
}

// It borrows its arguments.
class ServerIndexes final : public IndexTables {
 public:
  using TypeNumber = std::function<std::int64_t(const std::string&)>;

  ServerIndexes(Connection& db, const RowTypes& types, const std::string& cluster,
                TypeNumber number_of)
      : db_(db), types_(types), cluster_(cluster), number_of_(std::move(number_of)) {}

  std::vector<StoredIndex> list() override;
  bool add(const std::string& type, std::uint64_t id, std::uint64_t revision) override;
  bool drop(std::uint64_t id) override;
  ScanPage unbuilt(std::uint64_t id, const Scan& range) override;
  bool fill(const StoredIndex& index, const std::vector<PendingEntry>& entries,
            const std::optional<std::string>& built_to) override;
  std::vector<PendingEntry> unkeyed(std::uint64_t id, std::uint32_t limit) override;
  IndexEntries read(const IndexRead& read) override;

 private:
  Connection& db_;
  const RowTypes& types_;
  const std::string& cluster_;
  TypeNumber number_of_;
};

// The keys of one commit, as the last arguments of the procedures in version_7/commit.sql.
class KeyWrites {
 public:
  explicit KeyWrites(const RowTypes& types)
      : usable_(has_indexes(types)), rows_(types, "key_write") {}

  // Takes the keys of a view, and returns its JSON.
  SqlValue add(std::size_t part, std::int64_t type, const std::string& id, const std::string& view);
  // Then the procedures of version 4 will do.
  [[nodiscard]] bool empty() const { return empty_; }
  // They are valid until the next call.
  void append_to(std::vector<SqlValue>& arguments);

 private:
  bool usable_, empty_ = true;
  RowArray rows_;
  std::map<std::int64_t, std::vector<std::uint64_t>> keyed_;  // by type: what all its views know
  std::string keyed_text_;
};

}  // namespace shardbus::store::postgresql
