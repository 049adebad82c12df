// Lets a shard use a lease only if the store's partition map gives that lease the same ids as this
// node's map does, and stores the node's map where the store lacks it. See family_map.hpp.
#pragma once

#include <vector>

#include "runtime/durable/durable_table.hpp"
#include "runtime/durable/store_link.hpp"

namespace shardbus::runtime {

class LeaseMaps {
 public:
  using Shards = std::vector<DurableShard*>;

  LeaseMaps(DataContext& context, StoreLink& link)
      : context_(context), link_(link), shared_(link.store().describe().shared) {}

  // `done` gets those of the shards that must give their new leases back. It runs at once if there
  // is nothing to read, and otherwise in a later pass.
  void check(std::uint32_t database, Shards granted, UniqueFunction<void(const Shards&)> done);
  // For a shard with `next_map`, once it has no lease. `done` learns whether the map is stored.
  void store_own(DurableShard& shard, UniqueFunction<void(bool)> done);
  // The store has a newer map, and the owner that stored it may have died before telling anybody.
  void report(DurableShard& shard, const store::Partition& stored);

 private:
  void compare(const Shards& family, const store::Partition& stored, Shards& unusable);

  DataContext& context_;
  StoreLink& link_;
  const bool shared_;  // an embedded store loses no map, and has one node
};

}  // namespace shardbus::runtime
