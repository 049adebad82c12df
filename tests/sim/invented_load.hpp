// Busy time for the seeds with an autopilot. Most simulated handlers take no time, so the entities
// that get the messages are said to be busy, in a pattern that changes every few seconds.
#pragma once

#include "shardbus/entity.hpp"
#include "sim/world.hpp"

namespace shardbus::sim {

BusyReport invent_load(const World& world, Node& node);

// Gives a node's type the placement that the scenario has drawn for it.
inline void copy_placement(const HostedType& type, TypeOptions& options) {
  if (type.placement.strategy == kLoadAware) options.placement = Placement::load_aware;
  options.rebalance = type.placement.rebalance;
}

}  // namespace shardbus::sim
