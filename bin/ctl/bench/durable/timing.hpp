// Completed writes and how long they took.
#pragma once

#include <chrono>

#include "common/histogram.hpp"

namespace shardbusctl::bench {

struct WriteTimes {
  using Clock = std::chrono::steady_clock;

  shardbus_tools::Histogram latencies_ns;
  std::chrono::duration<double> wall{};

  void add(std::chrono::nanoseconds latency) {
    latencies_ns.add(static_cast<std::uint64_t>(latency.count()));
  }
  [[nodiscard]] double writes() const { return static_cast<double>(latencies_ns.total()); }
  [[nodiscard]] double per_s() const { return wall.count() > 0 ? writes() / wall.count() : 0; }
  [[nodiscard]] double us(double share) const {
    return static_cast<double>(latencies_ns.quantile(share)) / 1000;
  }
};

}  // namespace shardbusctl::bench
