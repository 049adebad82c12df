#include "core/coordinator/next_map.hpp"

#include <algorithm>

#include "base/hash.hpp"

namespace shardbus::coordinator {
namespace {

// PROTOCOL.md "Limits".
constexpr std::uint32_t kShardNumbers = 65536;
constexpr std::size_t kTableEntriesMax = 73728;

std::string name_in(const TypeMap& type, ShardId shard) {
  return type.type + ":" + std::to_string(shard.value);
}

Result<NextMap> add_cut(const TypeMap& type, Cut cut, ShardId from) {
  const std::vector<Cut>& cuts = type.map.cuts;
  const auto has_place = [&cut](const Cut& other) {
    return other.root == cut.root && other.place == cut.place;
  };
  cut.place = 1;
  while (std::ranges::any_of(cuts, has_place)) ++cut.place;
  if (cut.place > kFamilyCutsMax) {
    return Status(Errc::exhausted,
                  name_in(type, cut.root) + " is already divided into 64 shards; merge some first");
  }
  cut.shard = ShardId{type.shard_count};
  while (find_cut(type.map, cut.shard) != nullptr) ++cut.shard.value;
  if (cuts.size() >= kCutsMax || cut.shard.value >= kShardNumbers) {
    return Status(Errc::exhausted,
                  "type " + type.type + " has " + std::to_string(cut.shard.value) +
                      " shards; allowed: 512 more than its shard_count, and 65536");
  }
  NextMap next{cuts, from, cut.shard, cut.key};
  next.cuts.push_back(std::move(cut));
  return next;
}

NextMap remove_cut(const TypeMap& type, const Cut& cut) {
  NextMap next{type.map.cuts, cut.shard, cut.parent, cut.key};
  std::erase(next.cuts, cut);
  if (!cut.key.empty()) next.to = leaf_of(next.cuts, cut.root, cut.key);
  return next;
}

const Cut* last_half_of(const PartitionMap& map, ShardId parent) {
  const Cut* last = nullptr;
  for (const Cut& cut : map.cuts) {
    if (cut.parent == parent && cut.key.empty()) last = &cut;
  }
  return last;
}

Result<NextMap> split_shard(const TypeMap& type, ShardId shard) {
  const Cut* const own = find_cut(type.map, shard);
  if (own != nullptr && !own->key.empty()) {
    return Status(Errc::invalid_argument,
                  name_in(type, shard) + " has one isolated key, and cannot be split");
  }
  return add_cut(type, {{}, own == nullptr ? shard : own->root, shard}, shard);
}

// Halves go back in the reverse order of their splits, so that no third shard changes.
Result<NextMap> merge_shard(const TypeMap& type, ShardId shard) {
  const Cut* cut = last_half_of(type.map, shard);
  if (cut == nullptr) cut = find_cut(type.map, shard);
  if (cut == nullptr) {
    return Status(
        Errc::invalid_argument,
        name_in(type, shard) + " is not split; `shardbusctl partitions` lists the splits");
  }
  if (!cut->key.empty()) return remove_cut(type, *cut);
  const Cut* first = last_half_of(type.map, cut->parent);
  while (const Cut* const deeper = last_half_of(type.map, first->shard)) first = deeper;
  if (first == cut) return remove_cut(type, *cut);
  return Status(Errc::invalid_argument, name_in(type, first->shard) + " was split off later than " +
                                            name_in(type, cut->shard) + "; merge it first");
}

}  // namespace

Result<NextMap> next_map(const TypeMap& type, const Order& order) {
  const ShardId shard = order.shard.shard;
  if (order.kind == OrderKind::split || order.kind == OrderKind::merge) {
    if (!has_shard(type.map, type.shard_count, shard)) {
      return Status(Errc::invalid_argument, "there is no shard " + name_in(type, shard) +
                                                "; `shardbusctl shards` lists them");
    }
    return order.kind == OrderKind::split ? split_shard(type, shard) : merge_shard(type, shard);
  }
  if (order.id.empty())
    return Status(Errc::invalid_argument, "the id is empty; give 1 to 256 bytes");
  const ShardId root = shard_of(order.id, type.shard_count);
  const ShardId home = leaf_of(type.map.cuts, root, order.id);
  const Cut* const cut = find_cut(type.map, home);
  const bool isolated = cut != nullptr && !cut->key.empty();
  if (order.kind == OrderKind::release) {
    if (isolated) return remove_cut(type, *cut);
    return Status(Errc::invalid_argument,
                  "that key is not isolated: it shares " + name_in(type, home));
  }
  if (isolated) {
    return Status(Errc::invalid_argument, "that key is already isolated in " + name_in(type, home));
  }
  return add_cut(type, {{}, root, root, 0, std::string(hash_tag(order.id))}, home);
}

bool has_room_for_cut(const AllocationTable& table, const std::string& key) {
  // An entry takes at most 14 bytes, and a cut no more than two entries besides its key.
  const auto entries_for = [](const std::string& bytes) { return 2 + bytes.size() / 14 + 1; };
  std::size_t entries = 1 + entries_for(key);
  for (const TypeTable& type : table.types) {
    entries += type.entries.size();
    for (const Cut& cut : type.map.cuts) entries += entries_for(cut.key);
  }
  return entries <= kTableEntriesMax;
}

}  // namespace shardbus::coordinator
