// The store's map of a family, beside this node's. A failover of the database can lose a map, and
// the two sides of a split brain can each have one. The store compares only versions, so by itself
// it would then grant leases whose ids overlap.
#pragma once

#include <optional>
#include <vector>

#include "base/model/family_maps.hpp"
#include "base/model/partition.hpp"
#include "runtime/entity/completions.hpp"
#include "runtime/shared/context.hpp"

namespace shardbus::runtime {

// Nothing if a newer release has written it.
[[nodiscard]] std::optional<PartitionMap> decoded(const store::Partition& stored);

struct FamilyChange {
  store::Partition next;
  PartitionMap basis;                 // this node's map, from which `next` was made
  std::vector<std::uint32_t> leases;  // those that lose ids from `basis` to `next`
};

// Like Store::repartition, but the outcome is also `stale` while a lease is valid whose ids differ
// between the stored map and `basis`. `done` runs within a pass.
void replace_family_map(const DataContext& context, Completions& completions, FamilyChange change,
                        Store::Done<store::Outcome> done);

}  // namespace shardbus::runtime
