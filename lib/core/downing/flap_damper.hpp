// How long a node that keeps being removed from its cluster waits before it takes shards again.
// Each removal destroys the state that was moved to it, so it first has to stay for a while.
#pragma once

#include <algorithm>

#include "base/time.hpp"

namespace shardbus::downing {

class FlapDamper {
 public:
  static constexpr Duration kFirstWait = std::chrono::seconds(10);
  static constexpr Duration kLongestWait = std::chrono::minutes(5);
  static constexpr Duration kForgiven = std::chrono::minutes(10);

  // This node was a member from `joined` until now. Returns the wait of its next incarnation:
  // none after a single removal, then doubling.
  Duration on_removed(Time joined, Time now) {
    if (now - joined >= kForgiven) next_ = Duration::zero();
    const Duration wait = next_;
    next_ = std::clamp(2 * next_, kFirstWait, kLongestWait);
    return wait;
  }

 private:
  Duration next_{};
};

}  // namespace shardbus::downing
