// The parts of the world that a simulated client or worker uses.
#pragma once

#include <functional>
#include <string>

#include "sim/front_wires.hpp"
#include "sim/ledger.hpp"
#include "sim/workload.hpp"

namespace shardbus::sim {

struct PeerContext {
  Events& events;
  FrontWires& front;
  Ledger& ledger;
  Workload& workload;
  int machines = 0;
  int position = 0;  // the machine whose network it shares, and the first node it tries
  std::uint64_t seed = 1;
  std::function<void(const std::string& line)> trace;  // empty: none
};

}  // namespace shardbus::sim
