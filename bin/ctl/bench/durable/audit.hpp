// Compares what the database holds with what was acknowledged.
#pragma once

#include <shardbus/store.hpp>
#include <vector>

#include "ctl/bench/durable/load.hpp"

namespace shardbusctl::bench {

// Differences are taken per counter, so they cannot cancel out.
struct CounterAudit {
  std::uint64_t acknowledged = 0;
  std::uint64_t stored = 0;
  std::uint64_t lost = 0;
  std::uint64_t duplicates = 0;
};

// Errors end the command.
CounterAudit audit_counters(shardbus::Store& store, const std::vector<CounterAccount>& accounts);

}  // namespace shardbusctl::bench
