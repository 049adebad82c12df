#include "runtime/durable/lease_maps.hpp"

#include <algorithm>
#include <map>

#include "runtime/entity/family_map.hpp"
#include "wire/partition_codec.hpp"

namespace shardbus::runtime {

// The map is read after the grant. From then on, a change of the lease's ids waits for its end.
void LeaseMaps::check(std::uint32_t database, Shards granted,
                      UniqueFunction<void(const Shards&)> done) {
  for (DurableShard* const shard : granted) {
    shard->contested = false;
    shard->refusal.clear();
  }
  if (!shared_) return done({});
  // Under version 0, the store itself refuses the lease if it has any map.
  std::erase_if(granted, [](const DurableShard* shard) {
    return shard->entities.kind.info->map().version == 0;
  });
  if (granted.empty()) return done({});
  const std::shared_ptr<Store> store = link_.database(database);
  auto* const maps = dynamic_cast<FamilyMapStore*>(store.get());
  if (maps == nullptr) return done({});
  std::map<std::pair<const TypeInfo*, std::uint32_t>, std::size_t> known;
  std::vector<Family> families;
  std::vector<Shards> members;
  for (DurableShard* const shard : granted) {
    const TypeInfo& type = *shard->entities.kind.info;
    const std::uint32_t root = store::root_of(shard->number);
    const auto [family, is_new] = known.try_emplace({&type, root}, families.size());
    if (is_new) families.push_back({type.name, type.layout(), root});
    members.resize(families.size());
    members[family->second].push_back(shard);
  }
  auto on_read =
      [this, granted = std::move(granted), members = std::move(members),
       done = std::move(done)](const Result<std::vector<store::Partition>>& stored) mutable {
        if (!stored) return done(granted);
        Shards unusable;
        for (std::size_t i = 0; i < members.size(); ++i)
          compare(members[i], stored->at(i), unusable);
        done(unusable);
      };
  maps->family_partitions(std::move(families), link_.then(database, std::move(on_read)));
}

void LeaseMaps::compare(const Shards& family, const store::Partition& stored, Shards& unusable) {
  const TypeInfo& type = *family.front()->entities.kind.info;
  const std::optional<PartitionMap> map = decoded(stored);
  const ShardId root{store::root_of(family.front()->number)};
  const auto changed = map ? changed_places(*map, type.map(), root) : std::vector<std::uint32_t>{};
  for (DurableShard* const shard : family) {
    const bool is_current = shard->number == type.store_number(shard->entities.id);
    const std::uint32_t place = shard->number / store::kFamilyStride;
    if (is_current && map && std::ranges::count(changed, place) == 0) continue;
    unusable.push_back(shard);
    if (!is_current) continue;  // this node's map has changed since the request
    if (!map || *map > type.map()) {
      shard->contested = true;
      report(*shard, stored);
      continue;
    }
    shard->next_map = stored.version + 1;
    shard->refusal = "the store lacks partition map " + std::to_string(type.map().version) +
                     ", which this node stores once the leases of the older map have ended";
  }
}

// If the store has another map of the same version, this one needs the next. The cluster then
// adopts that like any other stored map.
void LeaseMaps::store_own(DurableShard& shard, UniqueFunction<void(bool)> done) {
  const TypeInfo& type = *shard.entities.kind.info;
  TypeMap own{type.name, type.shard_count, type.map()};
  own.map.version = std::max(own.map.version, std::exchange(shard.next_map, 0));
  store::Partition next{type.name, type.layout(), store::root_of(shard.number), own.map.version,
                        wire::encode_stored_map(own)};
  const std::string what = "type=" + type.name + " shard=" + std::to_string(next.root) +
                           " map=" + std::to_string(next.version);
  auto on_stored = [this, &shard, what,
                    done = std::move(done)](const Result<store::Outcome>& outcome) mutable {
    const bool stored = outcome && *outcome == store::Outcome::committed;
    shard.contested = outcome && !stored;
    if (stored) context_.listener->log(LogLevel::warn, "partition.restored", what);
    done(stored);
  };
  replace_family_map(context_, *link_.completions(), {std::move(next), std::move(own.map), {}},
                     std::move(on_stored));
}

void LeaseMaps::report(DurableShard& shard, const store::Partition& stored) {
  PartitionAnswer found{{}, context_.self(), {}};
  const bool readable = wire::decode_stored_map(stored.map, found.type) == Errc::ok;
  shard.refusal = "the store has partition map " + std::to_string(stored.version) +
                  (readable ? ", which this node has not adopted yet; all nodes must support splits"
                            : ", which this node cannot read; upgrade it");
  if (!readable) return;
  shard.entities.kind.stored_map = found.type.map;
  context_.listener->on_control(context_.self(), std::move(found));
}

}  // namespace shardbus::runtime
