// Runs Counter as a C++ entity of a node, inline or in its pool.
#pragma once

#include "sim/process.hpp"
#include "sim/workload.hpp"

namespace shardbus::sim {

// Within a pass: hosts every type of the workload that is not left to workers.
void host_counters(Workload& workload, Process& process);

}  // namespace shardbus::sim
