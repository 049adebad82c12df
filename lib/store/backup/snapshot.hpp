// All databases of a store, as of one moment. Errors are thrown as ResultError.
#pragma once

#include <map>

#include "shardbus/databases.hpp"
#include "shardbus/store_rows.hpp"

namespace shardbus::store::backup {

// Where a cluster's rows are.
struct Whereabouts {
  std::vector<std::string> urls{};
  std::vector<std::string> identities{};  // by database; empty: not known
  std::uint64_t version = 0;
  // The database of each root shard. Other types are in the first.
  std::map<std::string, std::vector<std::uint32_t>, std::less<>> homes{};
  Directory settings{};                  // see ArchiveWriter
  std::uint64_t older_tool_version = 0;  // see Holder

  // The database with the current version of a row that has an id. A move leaves copies in others.
  [[nodiscard]] std::size_t home(const Row& row) const;
  bool operator==(const Whereabouts&) const = default;
};
using Locate = std::function<Whereabouts()>;

struct SnapshotPart {
  std::unique_ptr<RowDatabase> database;  // in a read transaction
  std::int64_t time_ms = 0;               // of the snapshot, by its own clock
};

struct Snapshot {
  Whereabouts whereabouts;
  std::vector<SnapshotPart> parts{};
};

Snapshot take_snapshot(const StoreOptions& options, const std::string& cluster,
                       const Locate& locate);

}  // namespace shardbus::store::backup
