// What a host of a durable type tells the other members about the type's databases.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <vector>

namespace shardbus {

struct StoreContact {
  static constexpr std::size_t kTimelinesMax = 256;
  // Whether all of them confirm its renewals. The wire has these numbers.
  enum class State : std::uint8_t { unknown = 0, reached = 1, silent = 2 };

  using Timeline = std::array<std::uint64_t, 4>;  // the fields of store::Timeline

  void add(const Timeline& one) {
    if (timelines.size() < kTimelinesMax && std::ranges::count(timelines, one) == 0)
      timelines.push_back(one);
  }

  State state = State::unknown;
  std::uint32_t notice_ms = 0;  // the longest that it takes to notice an outage
  std::vector<Timeline> timelines{};
  friend bool operator==(const StoreContact&, const StoreContact&) = default;
};

}  // namespace shardbus
