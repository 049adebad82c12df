// What a node tells the coordinator about the time that its handlers took.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace shardbus {

inline constexpr std::string_view kLoadAware = "load-aware";  // the strategy
inline constexpr std::size_t kBusyShardsMax = 8192;           // in one report
inline constexpr std::uint64_t kBusyMicrosMax = 1'000'000'000'000;
inline constexpr std::uint32_t kLoadThresholdMin = 5;  // percent
inline constexpr std::uint32_t kLoadThresholdMax = 1000;
inline constexpr std::uint32_t kLoadSmoothingMax = 3600;  // seconds

struct ShardBusy {
  std::uint32_t shard = 0;
  std::uint64_t micros = 0;  // per second
  // Only for the autopilot: the hash tag with most messages, if it is known, and its part of them.
  std::string key{};
  std::uint32_t key_permille = 0;
  friend bool operator==(const ShardBusy&, const ShardBusy&) = default;
};

struct TypeBusy {
  std::string type;
  std::vector<ShardBusy> shards;
  friend bool operator==(const TypeBusy&, const TypeBusy&) = default;
};

// Of the time since the last report, about a second. Idle shards are left out.
struct BusyReport {
  std::vector<TypeBusy> types;
  std::uint64_t unlisted = 0;  // micros per second of the shards beyond the busiest kBusyShardsMax
  friend bool operator==(const BusyReport&, const BusyReport&) = default;
};

}  // namespace shardbus
