// Keeps a receiver from applying an event that another database has lost since it was sent.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>

namespace shardbus::subscription {

// It holds the latest timeline of each database that this node has seen, or that a sweep has named.
// It refuses earlier ones, and the one that a restore has replaced, which may have a higher number.
// That is not stored, because a timeline may start again while no node runs, as in pg_upgrade.
class TimelineFence {
 public:
  using Timelines = std::map<std::uint64_t, std::uint64_t>;  // numbers, by database

  void raise(std::uint64_t database, std::uint64_t number) {
    Known& known = known_[database];
    if (number != known.replaced) known.latest = std::max(known.latest, number);
  }
  // For the timeline that the database is known to have now, although its number may be lower.
  void reset(std::uint64_t database, std::uint64_t number) {
    Known& known = known_[database];
    if (number != known.latest) known = {number, known.latest};
  }
  [[nodiscard]] bool refuses(std::uint64_t database, std::uint64_t number) const {
    const auto found = known_.find(database);
    return found != known_.end() && number != 0 &&
           (number < found->second.latest || number == found->second.replaced);
  }
  friend bool operator==(const TimelineFence&, const TimelineFence&) = default;

 private:
  struct Known {
    friend bool operator==(const Known&, const Known&) = default;

    std::uint64_t latest = 0;
    std::uint64_t replaced = 0;  // by a reset
  };

  std::map<std::uint64_t, Known> known_;  // by database
};

}  // namespace shardbus::subscription
