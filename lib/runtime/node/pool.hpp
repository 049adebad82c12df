// Threads for handlers that block or compute. A shard always uses the same lane.
#pragma once

#include <deque>
#include <functional>
#include <utility>

#include "runtime/backends/executor.hpp"
#include "runtime/node/lane.hpp"
#include "runtime/node/link.hpp"

namespace shardbus::runtime {

// Its queues are bounded by the mailboxes: an entity has one step in the pool at a time.
class Pool final : public Executor {
 public:
  // `awake`: see DataListener; no handler starts while it says no.
  Pool(Link& link, std::uint32_t threads, const std::function<bool()>& awake) {
    const auto finish = [&link](UniqueFunction<void()> done) {
      link.run([done = std::move(done)](DataPlane&) mutable { done(); });
    };
    while (lanes_.size() < threads) lanes_.emplace_back(awake, finish);
  }

  void post(std::uint32_t lane, UniqueFunction<void()> work, UniqueFunction<void()> done) override {
    lanes_[lane % lanes_.size()].post(std::move(work), std::move(done), false);
  }
  void post_awaited(std::uint32_t lane, UniqueFunction<void()> work,
                    UniqueFunction<void()> done) override {
    lanes_[lane % lanes_.size()].post(std::move(work), std::move(done), true);
  }
  [[nodiscard]] PoolUse use() {
    PoolUse sum{"handlers"};
    for (Lane& lane : lanes_) lane.add_use(sum);
    return sum;
  }
  // Finishes what runs and drops what waits. Not from inside a handler.
  void stop() {
    for (Lane& lane : lanes_) lane.begin_stop();
    for (Lane& lane : lanes_) lane.stop();
  }

 private:
  std::deque<Lane> lanes_;
};

}  // namespace shardbus::runtime
