// The tables `indexes` and `index_rows`, as each SQL driver offers them to the builder and queries.
#pragma once

#include "base/model/view_index.hpp"

namespace shardbus::store {

struct StoredIndex {
  std::string type;
  std::uint64_t id = 0;
  std::uint64_t revision = 0;    // see WantedIndexes
  std::uint64_t generation = 0;  // another one if the index is removed and added again
  // Each view with a lower id has an entry. Without it, all have.
  std::optional<std::string> built_to{};
  bool dropped = false;
  bool has_unkeyed = false;
};

// A view whose entry the builder writes.
struct PendingEntry {
  std::string id;
  std::string view;
  std::string mark{};  // the key of its unkeyed entry; empty: it is expected to have no entry
  std::string key{};
};

// Adding and filling never overlap the index writes of a commit. Errors are thrown as ResultError.
class IndexTables {
 public:
  virtual ~IndexTables() = default;

  // Those of the cluster.
  virtual std::vector<StoredIndex> list() = 0;
  // False: the index exists, the database lacks the type, or another node is at work.
  virtual bool add(const std::string& type, std::uint64_t id, std::uint64_t revision) = 0;
  // Ends its use, and removes some entries. The index goes with the last of them.
  // False: another node is at work.
  virtual bool drop(std::uint64_t id) = 0;
  // Like Session::scan, for the views of the index's type.
  virtual ScanPage unbuilt(std::uint64_t id, const Scan& range) = 0;
  // Writes those entries that no commit has written or removed since they were read, and sets
  // `built_to`. False: another node has done this work.
  virtual bool fill(const StoredIndex& index, const std::vector<PendingEntry>& entries,
                    const std::optional<std::string>& built_to) = 0;
  // At most `limit`, with about kScanBytes.
  virtual std::vector<PendingEntry> unkeyed(std::uint64_t id, std::uint32_t limit) = 0;
  virtual IndexEntries read(const IndexRead& read) = 0;
};

}  // namespace shardbus::store
