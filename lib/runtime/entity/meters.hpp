// What is measured for each entity type and shard.
#pragma once

#include <cstdint>
#include <string>

#include "base/error_counts.hpp"
#include "base/latency_histogram.hpp"
#include "core/traffic/recent_latency.hpp"

namespace shardbus::runtime {

struct TypeStats {
  std::string type;
  std::uint64_t active = 0;
  std::uint64_t queued = 0;   // messages
  std::uint64_t running = 0;  // turns
  std::uint64_t activations = 0;
  std::uint64_t passivations = 0;
  std::uint64_t restarts = 0;
  std::uint64_t pipelined = 0;  // of `running`
  std::uint64_t messages = 0;
  std::uint64_t handoffs_in = 0;
  std::uint64_t handoffs_out = 0;
  ErrorCounts refusals{};
  LatencyHistogram wait{};
  LatencyHistogram handler{};
};

// Over all stays of a shard on this node. The times are estimated from samples.
struct ShardMeters {
  [[nodiscard]] std::uint64_t messages() const { return before + this_second; }

  std::uint64_t this_second = 0;
  std::uint32_t timed_up_to = UINT32_MAX;  // an ask is timed if its random number is at most this
  std::uint64_t before = 0;
  double wait_seconds = 0;
  double handler_seconds = 0;
  double typical_handler_seconds = 0;  // a moving average
  std::uint64_t last_second = 0;       // messages in the last second in which it had any
  core::RecentLatency latency;
};

}  // namespace shardbus::runtime
