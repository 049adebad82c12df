#include "base/model/partition.hpp"

#include <algorithm>
#include <map>
#include <set>

#include "base/hash.hpp"

namespace shardbus {
namespace {

// The ids of a shard share the low bits of their hash, so a half is chosen by a mix of all bits.
std::uint64_t halving_bits(std::string_view tag) {
  std::uint64_t bits = fnv1a64(tag);
  bits = (bits ^ (bits >> 33)) * 0xff51afd7ed558ccdULL;
  bits = (bits ^ (bits >> 33)) * 0xc4ceb9fe1a85ec53ULL;
  return bits ^ (bits >> 33);
}

ShardId half_of(const std::vector<Cut>& cuts, ShardId root, std::string_view tag) {
  std::uint64_t bits = halving_bits(tag);
  ShardId shard = root;
  for (const Cut& cut : cuts) {
    if (cut.parent != shard || !cut.key.empty()) continue;
    if ((bits & 1) != 0) shard = cut.shard;
    bits >>= 1;
  }
  return shard;
}

// Equal for two shards exactly if they have the same ids.
struct Extent {
  ShardId root;
  std::string halves{};
  std::string key{};
  std::set<std::string> without{};
  friend bool operator==(const Extent&, const Extent&) = default;
};

std::map<ShardId, Extent> extents_of(const PartitionMap& map) {
  std::map<ShardId, Extent> extents;
  for (const Cut& cut : map.cuts) {
    Extent& parent = extents.try_emplace(cut.parent, Extent{cut.root}).first->second;
    extents[cut.shard] = {cut.root, cut.key.empty() ? parent.halves + '1' : "", cut.key};
    if (cut.key.empty()) parent.halves += '0';
  }
  for (const Cut& cut : map.cuts) {
    if (!cut.key.empty()) extents[half_of(map.cuts, cut.root, cut.key)].without.insert(cut.key);
  }
  return extents;
}

// One family, with its places as the numbers of its shards.
PartitionMap by_place(const PartitionMap& map, ShardId root) {
  PartitionMap family;
  std::map<ShardId, ShardId> places{{root, ShardId{0}}};
  for (const Cut& cut : map.cuts) {
    if (cut.root != root) continue;
    places[cut.shard] = ShardId{cut.place};
    family.cuts.push_back({ShardId{cut.place}, ShardId{0}, places[cut.parent], cut.place, cut.key});
  }
  return family;
}

}  // namespace

const Cut* find_cut(const PartitionMap& map, ShardId shard) {
  const auto found = std::ranges::find(map.cuts, shard, &Cut::shard);
  return found == map.cuts.end() ? nullptr : &*found;
}

std::uint32_t slots_of(const PartitionMap& map, std::uint32_t shard_count) {
  for (const Cut& cut : map.cuts) shard_count = std::max(shard_count, cut.shard.value + 1);
  return shard_count;
}

bool is_valid(const PartitionMap& map, std::uint32_t shard_count) {
  std::map<ShardId, const Cut*> earlier;
  std::set<std::pair<ShardId, std::uint32_t>> places;
  std::set<std::string_view> keys;
  const auto has_parent = [&](const Cut& cut) {
    if (cut.parent == cut.root) return true;
    const auto parent = earlier.find(cut.parent);
    return cut.key.empty() && parent != earlier.end() && parent->second->root == cut.root &&
           parent->second->key.empty();
  };
  for (const Cut& cut : map.cuts) {
    const bool in_range = cut.root.value < shard_count && cut.shard.value >= shard_count &&
                          cut.shard.value - shard_count < kCutsMax && cut.place >= 1 &&
                          cut.place <= kFamilyCutsMax;
    if (!in_range || !has_parent(cut)) return false;
    if (!cut.key.empty() && !keys.insert(cut.key).second) return false;
    if (!earlier.emplace(cut.shard, &cut).second || !places.emplace(cut.root, cut.place).second)
      return false;
  }
  return map.version > 0 || map.cuts.empty();
}

ShardId leaf_of(const std::vector<Cut>& cuts, ShardId root, std::string_view id) {
  const std::string_view tag = hash_tag(id);
  for (const Cut& cut : cuts) {
    if (!cut.key.empty() && cut.key == tag && cut.root == root) return cut.shard;
  }
  return half_of(cuts, root, tag);
}

std::vector<ShardId> changed_shards(const PartitionMap& before, const PartitionMap& after) {
  const std::map<ShardId, Extent> first = extents_of(before);
  const std::map<ShardId, Extent> second = extents_of(after);
  std::set<ShardId> changed;
  const auto compare = [&changed](const auto& some, const auto& others) {
    for (const auto& [shard, extent] : some) {
      const auto other = others.find(shard);
      if (other == others.end() || other->second != extent) changed.insert(shard);
    }
  };
  compare(first, second);
  compare(second, first);
  return {changed.begin(), changed.end()};
}

std::vector<ShardId> changed_leases(const PartitionMap& before, const PartitionMap& after) {
  std::vector<ShardId> shards = changed_shards(before, after);
  for (const Cut& cut : before.cuts) {
    const Cut* const now = find_cut(after, cut.shard);
    if (std::ranges::count(shards, cut.shard) == 0 && now->place != cut.place)
      shards.push_back(cut.shard);
  }
  return shards;
}

std::vector<std::uint32_t> changed_places(const PartitionMap& before, const PartitionMap& after,
                                          ShardId root) {
  std::vector<std::uint32_t> places;
  for (const ShardId place : changed_shards(by_place(before, root), by_place(after, root)))
    places.push_back(place.value);
  return places;
}

}  // namespace shardbus
