// The partition map of a type: which ids have left their original shard, and for where.
// Rules: lib/wire/PARTITIONS.md.
#pragma once

#include <compare>
#include <cstdint>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "base/ids.hpp"

namespace shardbus {

inline constexpr std::uint32_t kCutsMax = 512;       // of a type
inline constexpr std::uint32_t kFamilyCutsMax = 63;  // of a root: each half uses a bit of a hash

// A shard beyond the type's shard_count. It has half of another shard's ids, or one key.
struct Cut {
  ShardId shard;
  ShardId root;             // the original shard of its ids
  ShardId parent;           // which it halves; the root for a key
  std::uint32_t place = 0;  // 1..kFamilyCutsMax, unique under its root; numbers its lease
  std::string key{};        // the hash tag of an isolated key; empty: it is a half
  // The autopilot made it, and may undo it. Not compared, because older nodes drop it.
  bool automatic = false;

  friend std::strong_ordering operator<=>(const Cut& a, const Cut& b) {
    return std::tie(a.shard, a.root, a.parent, a.place, a.key) <=>
           std::tie(b.shard, b.root, b.parent, b.place, b.key);
  }
  friend bool operator==(const Cut& a, const Cut& b) { return std::is_eq(a <=> b); }
};

// The greater of two maps is the newer. Cuts decide only between the two sides of a split brain.
struct PartitionMap {
  std::uint64_t version = 0;  // 0: the type has never been split
  std::vector<Cut> cuts{};    // oldest first
  // NOLINTNEXTLINE(modernize-use-nullptr): a defaulted <=> compares with 0
  friend auto operator<=>(const PartitionMap&, const PartitionMap&) = default;
};

struct TypeMap {
  std::string type;
  std::uint32_t shard_count = 0;
  PartitionMap map{};
  // In a table: shards whose ids the map has changed. They stay put until every member has it.
  std::vector<ShardId> unsettled{};
  friend bool operator==(const TypeMap&, const TypeMap&) = default;
};

// Null for an original shard, and for a number that is not in use.
const Cut* find_cut(const PartitionMap& map, ShardId shard);
inline bool has_shard(const PartitionMap& map, std::uint32_t shard_count, ShardId shard) {
  return shard.value < shard_count || find_cut(map, shard) != nullptr;
}
// One more than the highest shard number in use.
std::uint32_t slots_of(const PartitionMap& map, std::uint32_t shard_count);
bool is_valid(const PartitionMap& map, std::uint32_t shard_count);

// The shard of an id whose original shard is `root`. `cuts` must include those of that root.
ShardId leaf_of(const std::vector<Cut>& cuts, ShardId root, std::string_view id);
// The shards that have different ids under the two maps, in order.
std::vector<ShardId> changed_shards(const PartitionMap& before, const PartitionMap& after);
// Those, and the shards to which the two sides of a split brain have given different places.
std::vector<ShardId> changed_leases(const PartitionMap& before, const PartitionMap& after);
// Like changed_shards for one family, by Cut::place, with 0 for the root. So it also suits two maps
// that have numbered their shards independently.
std::vector<std::uint32_t> changed_places(const PartitionMap& before, const PartitionMap& after,
                                          ShardId root);

}  // namespace shardbus
