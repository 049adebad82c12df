// Keeps a receiver from applying an event that another database has lost since it was sent.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>

namespace shardbus::subscription {

// It holds the latest timeline of each database that this node has seen, or that a sweep has named.
// That is not stored, because a timeline may start again while no node runs, as in pg_upgrade.
class TimelineFence {
 public:
  using Timelines = std::map<std::uint64_t, std::uint64_t>;  // numbers, by database

  void raise(std::uint64_t database, std::uint64_t number) {
    std::uint64_t& latest = latest_[database];
    latest = std::max(latest, number);
  }
  [[nodiscard]] bool refuses(std::uint64_t database, std::uint64_t number) const {
    const auto found = latest_.find(database);
    return found != latest_.end() && number != 0 && number < found->second;
  }

 private:
  Timelines latest_;
};

}  // namespace shardbus::subscription
