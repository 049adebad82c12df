#include "core/subscription/start.hpp"

#include <algorithm>

#include "base/model/partition.hpp"
#include "shardbus/store_records.hpp"

namespace shardbus::subscription {

// A database keeps the leases of the shards that it has given away.
void Start::add(std::uint32_t shard, std::uint64_t epoch) {
  epochs_[shard] = std::max(epoch_of(shard), epoch);
  highest_ = std::max(highest_, epoch);
}

std::uint64_t Start::epoch_of(std::uint32_t shard) const {
  const auto found = epochs_.find(shard);
  return found == epochs_.end() ? 0 : found->second;
}

std::uint64_t Start::highest_in_family(std::uint32_t shard) const {
  std::uint64_t highest = 0;
  for (std::uint32_t place = 0; place <= kFamilyCutsMax; ++place)
    highest = std::max(highest, epoch_of(store::root_of(shard) + place * store::kFamilyStride));
  return highest;
}

// An epoch that this shard has not reached may be from a time when the type had another layout.
bool Start::precedes_write(std::uint64_t written, std::uint32_t shard, std::uint64_t held) const {
  if (written <= epoch_of(shard)) return false;
  if (precedes(written)) return true;
  const bool fits_shard = written<held, exceeds_family = written> highest_in_family(shard);
  return has_unknown_holder_ ? fits_shard || exceeds_family : fits_shard && exceeds_family;
}

}  // namespace shardbus::subscription
