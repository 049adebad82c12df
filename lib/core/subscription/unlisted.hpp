// The subscriptions that exist although a node cannot find them in the stored registry.
#pragma once

#include "core/subscription/registry.hpp"

namespace shardbus::subscription {

// Sources have to mark their events for these too, or trimming would remove them unnoticed. Such a
// mark may have a wrong number, which its subscription corrects when it finds it.
class Unlisted {
 public:
  static constexpr std::uint32_t kPresumedNumber = Registry::kSubscriptionsMax;

  // A removal leaves an entry with all its sweeps. So one that has vanished, or is removed with
  // fewer, was lost by a failover or a restore. This also ends what `presume` has added.
  void on_read(const Registry& before, const Registry& after);
  // For one that a release declares, while the registry is unreadable.
  void presume(const std::string& receiver, const std::string& source);
  // Adds the lost ones with their former starts, as far as there is room.
  void declare_lost(Registry& registry) const;

  [[nodiscard]] const std::vector<Subscription>& all() const { return all_; }
  [[nodiscard]] bool has(std::string_view receiver, std::string_view source) const;

 private:
  std::vector<Subscription> all_;  // the lost ones first
  std::size_t lost_ = 0;
};

}  // namespace shardbus::subscription
