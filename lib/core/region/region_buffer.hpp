// What a region buffers while it stops, receives the shard or waits for its own fence
// (NODES.md "Handoff", rules 8, 15 and 19).
#pragma once

#include <list>
#include <utility>
#include <vector>

#include "base/invariant.hpp"
#include "core/region/region_types.hpp"

namespace shardbus::core {

// Each message comes out once, in the order of arrival. Fences come out only after all messages.
class RegionBuffer {
 public:
  void hold(Parked message) { messages_.push_back(std::move(message)); }
  // A client can wait for a fence through each of several nodes. A replaced one is repeated.
  void hold(const PassingFence& fence) {
    std::erase_if(fences_, [&](const PassingFence& old) {
      return old.sender == fence.sender && old.origin == fence.origin;
    });
    fences_.push_back(fence);
  }

  [[nodiscard]] std::list<Parked> take_messages() { return std::exchange(messages_, {}); }
  [[nodiscard]] std::vector<PassingFence> take_fences() {
    invariant(messages_.empty(), "a fence never overtakes buffered messages");
    return std::exchange(fences_, {});
  }
  // Fails the messages whose deadline has passed, and returns their number.
  std::size_t expire(Time now, RegionOutputs& out) {
    return std::erase_if(messages_, [&](Parked& message) {
      if (message.deadline > now) return false;
      out.emplace_back(FailParked{std::move(message), Errc::expired});
      return true;
    });
  }

  [[nodiscard]] std::size_t messages() const { return messages_.size(); }
  [[nodiscard]] bool empty() const { return messages_.empty() && fences_.empty(); }

 private:
  std::list<Parked> messages_;  // most shards never have any, and an empty deque takes half a KiB
  std::vector<PassingFence> fences_;
};

}  // namespace shardbus::core
