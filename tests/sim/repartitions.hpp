// An operator who keeps changing the partition maps, and crashes aimed at each step of that.
#pragma once

#include <vector>

#include "sim/faults.hpp"

namespace shardbus::sim {

void add_repartitions(std::uint64_t seed, const FaultMix& mix, int machines, Duration until,
                      std::vector<PlannedFault>& plan);
void order_repartition(World& world, const PlannedFault& fault);
// Waits a while for the step that its seed draws. `over`: no fault may begin any more.
void crash_at_a_step(World& world, const PlannedFault& fault, const bool& over);

}  // namespace shardbus::sim
