// The indexes of a SQLite file.
#pragma once

#include "store/sqlite/connection.hpp"

namespace shardbus::store::sqlite {

// It borrows its arguments. Threads: that of `reader` for `read`, and otherwise that of `writer`.
// So no commit comes between the builder's reading and its writing.
class FileIndexes final : public IndexTables {
 public:
  FileIndexes(Connection& writer, Connection& reader, const std::string& cluster)
      : writer_(writer), reader_(reader), cluster_(cluster) {}

  std::vector<StoredIndex> list() override;
  bool add(const std::string& type, std::uint64_t id, std::uint64_t revision) override;
  bool drop(std::uint64_t id) override;
  ScanPage unbuilt(std::uint64_t id, const Scan& range) override;
  bool fill(const StoredIndex& index, const std::vector<PendingEntry>& entries,
            const std::optional<std::string>& built_to) override;
  std::vector<PendingEntry> unkeyed(std::uint64_t id, std::uint32_t limit) override;
  IndexEntries read(const IndexRead& read) override;

 private:
  Connection& writer_;
  Connection& reader_;
  const std::string& cluster_;
};

// Keeps the indexes of one type true while a transaction changes its views.
class EntryWriter {
 public:
  EntryWriter(Connection& db, std::int64_t type);
  // An empty view was removed.
  void follow(std::string_view id, const KeyedView& view);

 private:
  Connection& db_;
  std::vector<std::pair<std::uint64_t, bool>> indexes_;  // and whether each is dropped
};

}  // namespace shardbus::store::sqlite
