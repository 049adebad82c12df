// Plans with an application's allocation strategy.
#pragma once

#include <vector>

#include "base/model/placement.hpp"
#include "shardbus/placement.hpp"

namespace shardbus::placement {

// Orders and limits the moves as `settle` does. Throws what the strategy throws, and
// std::invalid_argument if it names no candidate.
std::vector<PlacementMove> custom(const PlacementSnapshot& snapshot,
                                  const CustomAllocation& strategy);

}  // namespace shardbus::placement
