// The distribution of recent durations, for percentiles.
#pragma once

#include <array>
#include <cstdint>
#include <vector>

#include "base/time.hpp"

namespace shardbus::core {

// Counts the last four periods in logarithmic buckets, so a percentile is within 3.2% or 1 us of a
// sample. Only buckets in use take memory: 20 bytes each, and at most 464 of them.
class RecentLatency {
 public:
  static constexpr std::size_t kPeriods = 4;

  struct Summary {
    std::uint64_t events = 0;  // the sum of the weights
    std::uint64_t samples = 0;
    std::uint64_t p50_us = 0;
    std::uint64_t p95_us = 0;
    std::uint64_t p99_us = 0;
  };

  // `weight`: how many events this sample stands for; at least 1.
  void add(Duration took, std::uint32_t weight);
  // Starts a new period, and forgets the oldest.
  void rotate();
  [[nodiscard]] Summary summary() const;
  [[nodiscard]] std::size_t buckets() const { return buckets_.size(); }

 private:
  using Counts = std::array<std::uint32_t, kPeriods>;  // the newest first
  struct Bucket {
    std::uint32_t middle_us = 0;
    Counts events{};
  };

  std::vector<Bucket> buckets_;  // ascending
  Counts samples_{};
};

}  // namespace shardbus::core
