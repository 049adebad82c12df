// What a node needs from its store to keep each family's map in line with its own.
#pragma once

#include "shardbus/store.hpp"

namespace shardbus {

struct Family {
  std::string type;
  std::string layout{};
  std::uint32_t root = 0;
};

// A second base of each built-in Store. Threads and callbacks are as for that.
class FamilyMapStore {
 public:
  virtual ~FamilyMapStore() = default;
  // The map of each family, in order; version 0 if it has none.
  virtual void family_partitions(std::vector<Family> families,
                                 Store::Done<std::vector<store::Partition>> done) = 0;
  // Like Store::repartition, but also `conflict` unless the family still has the map `old`.
  virtual void replace_partition(store::Partition old, store::Partition next,
                                 std::vector<std::uint32_t> shards,
                                 Store::Done<store::Outcome> done) = 0;
};

}  // namespace shardbus
