// Threads for handlers.
#pragma once

#include <cstdint>
#include <utility>

#include "shardbus/function.hpp"

namespace shardbus::runtime {

// Work of one lane runs in order, one at a time.
class Executor {
 public:
  virtual ~Executor() = default;

  // Runs `work` on a lane's thread, then `done` within a pass of the data plane.
  virtual void post(std::uint32_t lane, UniqueFunction<void()> work,
                    UniqueFunction<void()> done) = 0;
  // For work that another handler waits for: it also runs while the lane is in a blocking ask.
  virtual void post_awaited(std::uint32_t lane, UniqueFunction<void()> work,
                            UniqueFunction<void()> done) {
    post(lane, std::move(work), std::move(done));
  }
};

}  // namespace shardbus::runtime
