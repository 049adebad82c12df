// Threads for handlers.
#pragma once

#include <cstdint>

#include "core/scheduler/fair_queue.hpp"
#include "shardbus/function.hpp"

namespace shardbus::runtime {

// The jobs of one shard run one at a time.
class Executor {
 public:
  struct Source {
    std::uint32_t shard = 0;
    core::Flow flow;
  };

  virtual ~Executor() = default;

  // Runs `work` on a thread, then `done` within a pass of the data plane. Awaited work also runs
  // while its shard, or every thread, is in a blocking ask.
  virtual void post(Source source, UniqueFunction<void()> work, UniqueFunction<void()> done) = 0;
  [[nodiscard]] virtual std::uint32_t threads() const { return 1; }
  [[nodiscard]] virtual bool has_idle_thread() const { return false; }
};

}  // namespace shardbus::runtime
