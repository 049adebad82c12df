// Tells the sources that were last written before a subscription began from the later ones.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>

namespace shardbus::subscription {

// The epochs of the source type's leases once all their holders knew the subscription. Shards have
// their numbers in the store.
class Start {
 public:
  // A database keeps the leases of the shards that it has given away, so a shard may come twice.
  void add(std::uint32_t shard, std::uint64_t epoch) {
    epochs_[shard] = std::max(epoch_of(shard), epoch);
    highest_ = std::max(highest_, epoch);
  }
  [[nodiscard]] const std::map<std::uint32_t, std::uint64_t>& epochs() const { return epochs_; }
  // Whether no shard had reached that epoch.
  [[nodiscard]] bool precedes(std::uint64_t epoch) const { return highest_ < epoch; }
  // For an entity that was last written in that epoch, and is now in that shard. It keeps its epoch
  // when a split, a merge or another shard count moves it, so one that some other shard had reached
  // may be earlier. That counts as later only once a member before 0.4.0 has been seen. An epoch
  // that was left out is no such evidence, because a crash or a failover leaves one out too.
  [[nodiscard]] bool precedes_write(std::uint64_t epoch, std::uint32_t shard) const {
    return precedes(epoch) || (had_older_member_ && epoch_of(shard) < epoch);
  }

  [[nodiscard]] bool had_older_member() const { return had_older_member_; }
  void note_older_member() { had_older_member_ = true; }
  friend bool operator==(const Start&, const Start&) = default;

 private:
  [[nodiscard]] std::uint64_t epoch_of(std::uint32_t shard) const {
    const auto found = epochs_.find(shard);
    return found == epochs_.end() ? 0 : found->second;
  }

  std::map<std::uint32_t, std::uint64_t> epochs_;
  std::uint64_t highest_ = 0;
  bool had_older_member_ = false;
};

}  // namespace shardbus::subscription
