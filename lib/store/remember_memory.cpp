#include "store/remember_memory.hpp"

namespace shardbus {

Result<std::vector<RememberedId>> RememberedInMemory::load(const std::string& type,
                                                           std::uint32_t shard,
                                                           std::uint32_t shard_count) {
  if (shard >= shard_count) {
    return Status(Errc::invalid_argument, "shard is " + std::to_string(shard) + "; use less than " +
                                              std::to_string(shard_count));
  }
  const std::lock_guard lock(mutex_);
  std::vector<RememberedId> ids;
  const auto& shards = ids_[type];
  if (shards.empty()) return ids;
  for (std::uint64_t stored = shard; stored <= shards.rbegin()->first; stored += shard_count) {
    const auto found = shards.find(stored);
    if (found == shards.end()) continue;
    for (const auto& id : found->second) ids.push_back({static_cast<std::uint32_t>(stored), id});
  }
  return ids;
}

Status RememberedInMemory::write(const std::vector<RememberChange>& changes) {
  const std::lock_guard lock(mutex_);
  for (const RememberChange& change : changes) {
    auto& ids = ids_[change.type][change.shard];
    if (change.remembered) {
      ids.insert(change.id);
    } else {
      ids.erase(change.id);
    }
  }
  return {};
}

}  // namespace shardbus
