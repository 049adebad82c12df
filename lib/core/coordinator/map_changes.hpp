// Starts splits and merges, publishes the resulting maps, and retires the shards that have ended.
#pragma once

#include <string>
#include <vector>

#include "core/coordinator/former_owners.hpp"
#include "core/coordinator/handoffs.hpp"
#include "core/coordinator/homes.hpp"
#include "core/coordinator/load_balancer.hpp"
#include "core/coordinator/members.hpp"
#include "core/coordinator/shard_book.hpp"
#include "core/coordinator/stored_map_book.hpp"
#include "core/coordinator/tenure.hpp"

namespace shardbus::coordinator {

class MapChanges {
 public:
  MapChanges(Tenure& tenure, LoadBalancer& balancer, const Members& members, ShardBook& book,
             const Homes& homes, Handoffs& handoffs, FormerOwners& formers)
      : tenure_(tenure),
        balancer_(balancer),
        members_(members),
        book_(book),
        homes_(homes),
        handoffs_(handoffs),
        formers_(formers) {}

  Ordered order_map(Time now, const Order& order);
  void note_partitioned(const PartitionAnswer& answer);
  void repartition(Time now, const std::string& name, Type& type, std::vector<Output>& out);
  [[nodiscard]] bool repartitions() const;
  [[nodiscard]] std::vector<MapChange> map_changes() const;
  void note_stored(const std::vector<TypeMap>& types) { stored_maps_.note(types); }

 private:
  void revise_loads(const std::string& name, const Type& type);

  Tenure& tenure_;
  LoadBalancer& balancer_;
  const Members& members_;
  ShardBook& book_;
  const Homes& homes_;
  Handoffs& handoffs_;
  FormerOwners& formers_;
  StoredMapBook stored_maps_;
};

}  // namespace shardbus::coordinator
