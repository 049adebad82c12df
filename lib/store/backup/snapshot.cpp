#include "store/backup/snapshot.hpp"

#include <thread>

#include "base/hash.hpp"
#include "store/session.hpp"

namespace shardbus::store::backup {
namespace {

constexpr int kSnapshotAttempts = 10;
constexpr milliseconds kSnapshotRetryPause{500};

Snapshot connect_parts(StoreOptions options, const std::string& cluster, Whereabouts whereabouts) {
  Snapshot snapshot{std::move(whereabouts)};
  const auto& identities = snapshot.whereabouts.identities;
  for (const std::string& url : snapshot.whereabouts.urls) {
    options.url = url;
    auto opened = open_rows(options, cluster, StoreAccess::read_only);
    const Description found = opened.value()->describe();
    const std::size_t index = snapshot.parts.size();
    if (index < identities.size() && !identities[index].empty() &&
        identities[index] != found.identity) {
      fail(Errc::config_mismatch, found.location +
                                      " is not the database that the directory names; correct its "
                                      "URL, or use `store remove --lost` if it was wiped");
    }
    snapshot.parts.push_back({std::move(*opened)});
  }
  return snapshot;
}

// Without the pause, a message could have left its sender's outbox in one snapshot and not have
// reached its receiver in another.
void begin_parts(std::vector<SnapshotPart>& parts) {
  if (parts.size() == 1) {
    parts.front().time_ms = parts.front().database->begin_read();
    return;
  }
  for (SnapshotPart& part : parts) part.time_ms = part.database->begin_read_and_pause_commits();
  for (SnapshotPart& part : parts) part.database->resume_commits();
}

}  // namespace

std::size_t Whereabouts::home(const Row& row) const {
  const auto type = homes.find(row.type);
  if (type == homes.end() || type->second.empty()) return 0;
  const auto count = static_cast<std::uint32_t>(type->second.size());
  return type->second[row.table == Table::remembered
                          ? root_of(static_cast<std::uint32_t>(row.numbers[0])) % count
                          : shard_of(row.id, count).value];
}

Snapshot take_snapshot(const StoreOptions& options, const std::string& cluster,
                       const Locate& locate) {
  std::string obstacle;
  for (int attempt = 0; attempt < kSnapshotAttempts; ++attempt) {
    if (attempt > 0) std::this_thread::sleep_for(kSnapshotRetryPause);
    Snapshot snapshot = connect_parts(options, cluster, locate());
    try {
      begin_parts(snapshot.parts);
    } catch (const ResultError& error) {
      if (snapshot.parts.size() == 1) throw;
      obstacle = error.status().text();
      continue;
    }
    if (locate() == snapshot.whereabouts) return snapshot;
    obstacle = "shards kept moving between them";
  }
  fail(Errc::store_unavailable,
       "found no moment for a snapshot of all databases (" + obstacle + "); try again later");
}

}  // namespace shardbus::store::backup
