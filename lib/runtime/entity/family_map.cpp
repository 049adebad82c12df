#include "runtime/entity/family_map.hpp"

#include <algorithm>

#include "wire/partition_codec.hpp"

namespace shardbus::runtime {

namespace {

void add_outdated_leases(const PartitionMap& stored, FamilyChange& change) {
  const ShardId root{change.next.root};
  for (const std::uint32_t place : changed_places(stored, change.basis, root)) {
    const auto is_there = [&](const Cut& cut) { return cut.root == root && cut.place == place; };
    if (place != 0 && std::ranges::none_of(stored.cuts, is_there)) continue;
    const std::uint32_t lease = root.value + place * store::kFamilyStride;
    if (std::ranges::count(change.leases, lease) == 0) change.leases.push_back(lease);
  }
}

}  // namespace

std::optional<PartitionMap> decoded(const store::Partition& stored) {
  TypeMap type;
  if (stored.version > 0 && wire::decode_stored_map(stored.map, type) != Errc::ok)
    return std::nullopt;
  return std::move(type.map);
}

void replace_family_map(const DataContext& context, Completions& completions, FamilyChange change,
                        Store::Done<store::Outcome> done) {
  Store& store = *context.config.store.custom;
  auto* const maps = dynamic_cast<FamilyMapStore*>(&store);
  // An older member keeps a lease that the stored map contradicts, so waiting would never end.
  if (maps == nullptr || context.has_member_before_0_4) {
    return store.repartition(std::move(change.next), std::move(change.leases),
                             completions.into_pass(std::move(done)));
  }
  Family family{change.next.type, change.next.layout, change.next.root};
  auto on_read = [maps, &completions, change = std::move(change),
                  done = std::move(done)](Result<std::vector<store::Partition>> stored) mutable {
    if (!stored) return done(stored.error());
    const std::optional<PartitionMap> map = decoded(stored->at(0));
    if (!map) return done(store::Outcome::conflict);
    add_outdated_leases(*map, change);
    maps->replace_partition(std::move(stored->at(0)), std::move(change.next),
                            std::move(change.leases), completions.into_pass(std::move(done)));
  };
  maps->family_partitions({std::move(family)}, completions.into_pass(std::move(on_read)));
}

}  // namespace shardbus::runtime
