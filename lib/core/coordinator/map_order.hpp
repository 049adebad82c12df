// Checks an operator's order to split, merge, isolate or release against the cluster's state.
#pragma once

#include <functional>
#include <vector>

#include "core/coordinator/repartitioner.hpp"

namespace shardbus::coordinator {

// What the check needs to know, for the order's type.
struct MapOrderView {
  const std::vector<Peer>& peers;
  const KeySet& unreported;
  const AllocationTable& table;
  const Repartitioner& map;
  std::function<NodeKey(ShardId)> owner;
  std::function<NodeKey(ShardId)> next_owner;  // after the move that is in progress
  std::function<bool(const Peer&)> may_own;
};

struct PlannedChange {
  Ordered answer;  // if ok, it has the change, without a ticket
  std::vector<Cut> cuts{};
};

PlannedChange plan_map_change(Time now, const Order& order, const MapOrderView& view);

}  // namespace shardbus::coordinator
