// Checks what operators want, keeps it in the table, and remembers who wanted it.
#pragma once

#include <map>
#include <string>

#include "core/coordinator/homes.hpp"
#include "core/coordinator/map_changes.hpp"
#include "core/coordinator/members.hpp"
#include "core/coordinator/planning.hpp"
#include "core/coordinator/shard_book.hpp"
#include "core/coordinator/tenure.hpp"

namespace shardbus::coordinator {

class OrderDesk {
 public:
  OrderDesk(Tenure& tenure, const Members& members, ShardBook& book, const Homes& homes,
            MapChanges& maps, const Planning& planning)
      : tenure_(tenure),
        members_(members),
        book_(book),
        homes_(homes),
        maps_(maps),
        planning_(planning) {}

  Ordered order(Time now, const Order& order);
  [[nodiscard]] std::string actor_of(Cause cause, const ShardName& shard,
                                     const PlacementMove& move) const;
  void end_levelling_orders();
  void forget_actors();

 private:
  Ordered order_node(const Order& order);
  [[nodiscard]] std::string why_not_drain(const Peer& peer) const;
  Ordered order_shard(const Order& order);
  Ordered order_plan(Time now, const Order& order);

  Tenure& tenure_;
  const Members& members_;
  ShardBook& book_;
  const Homes& homes_;
  MapChanges& maps_;
  const Planning& planning_;
  // Who ordered what the planner carries out: of nodes their last order, of shards their pin. Known
  // to the coordinator that took it; a later one names nobody.
  std::map<std::string, std::string> ordered_by_;
  std::map<ShardName, std::string> pinned_by_;
  std::string resumed_by_;
};

}  // namespace shardbus::coordinator
