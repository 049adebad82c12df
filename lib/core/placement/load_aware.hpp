// Levels measured busy time instead of numbers of shards.
#pragma once

#include <vector>

#include "base/model/placement.hpp"

namespace shardbus::placement {

// A node's level is the busy time of all its types, divided by its capacity.
//
// Busy shards that need a node go to the lowest one. Moves for load begin when a node is above the
// mean by more than the threshold or has less than half of it, and a move leaves its receiver lower
// than its giver was by half the threshold. They go on (also in later plans, if `load.correcting`)
// while one gains a quarter of it. So a shard that is a node's whole load never moves, and nothing
// moves back. Nodes that no move can relieve do not count for the mean.
//
// Idle shards are spread by number as in `weighted`, but not to overloaded nodes. All shards are,
// unless `load.significant`. While `load.pending`, nothing moves for balance.
//
// Order and `move_limit` are as in level.hpp.
std::vector<PlacementMove> load_aware(const PlacementSnapshot& snapshot);

}  // namespace shardbus::placement
