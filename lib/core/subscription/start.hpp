// Tells the sources that were last written before a subscription began from the later ones.
#pragma once

#include <cstdint>
#include <map>

namespace shardbus::subscription {

// The epochs of the source type's leases once all their holders knew the subscription. Shards have
// their numbers in the store.
//
// Each shard counts its own epochs, and an entity keeps the one of its last write when a split or a
// merge moves it. So in a family of several shards, an epoch may be both earlier and later. It
// counts as later once a lease may have had a holder that does not know the subscription.
class Start {
 public:
  void add(std::uint32_t shard, std::uint64_t epoch);
  [[nodiscard]] const std::map<std::uint32_t, std::uint64_t>& epochs() const { return epochs_; }
  // 0 if that shard had never been leased.
  [[nodiscard]] std::uint64_t epoch_of(std::uint32_t shard) const;
  // Whether no shard had reached that epoch.
  [[nodiscard]] bool precedes(std::uint64_t epoch) const { return highest_ < epoch; }
  // For an entity that was last written in the epoch `written`, and whose shard now has the epoch
  // `held`. A write under the present lease is recognised only if `precedes(held)`.
  [[nodiscard]] bool precedes_write(std::uint64_t written, std::uint32_t shard,
                                    std::uint64_t held) const;

  [[nodiscard]] bool has_unknown_holder() const { return has_unknown_holder_; }
  void note_unknown_holder() { has_unknown_holder_ = true; }
  friend bool operator==(const Start&, const Start&) = default;

 private:
  [[nodiscard]] std::uint64_t highest_in_family(std::uint32_t shard) const;

  std::map<std::uint32_t, std::uint64_t> epochs_;
  std::uint64_t highest_ = 0;
  bool has_unknown_holder_ = false;
};

}  // namespace shardbus::subscription
