// Durations counted in fixed buckets.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>

#include "base/time.hpp"

namespace shardbus {

struct LatencyHistogram {
  // Upper bounds, inclusive. One more bucket holds the rest.
  static constexpr std::array<std::int64_t, 19> kBoundsUs{
      10,     25,     50,      100,     250,     500,       1'000,     2'500,     5'000,     10'000,
      25'000, 50'000, 100'000, 250'000, 500'000, 1'000'000, 2'500'000, 5'000'000, 10'000'000};

  // `weight`: how many events this sample stands for.
  void add(Duration took, std::uint32_t weight = 1) {
    const std::int64_t us = std::chrono::ceil<std::chrono::microseconds>(took).count();
    const auto bucket = std::ranges::lower_bound(kBoundsUs, us) - kBoundsUs.begin();
    counts[static_cast<std::size_t>(bucket)] += weight;
    seconds += std::chrono::duration<double>(took).count() * weight;
  }

  std::array<std::uint64_t, kBoundsUs.size() + 1> counts{};
  double seconds = 0;
};

}  // namespace shardbus
