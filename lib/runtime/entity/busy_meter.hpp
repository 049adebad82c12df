// Turns the running totals of the shards' meters into reports for load-aware placement.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/model/busy.hpp"
#include "runtime/entity/entity_table.hpp"
#include "runtime/entity/traffic_meter.hpp"

namespace shardbus::runtime {

class BusyMeter {
 public:
  explicit BusyMeter(EntityTable& table) : table_(table) {}

  // Of the time since the last call; none if there was none, or too little or too much has passed.
  std::optional<BusyReport> take(Time now);

 private:
  struct Totals {
    double seconds = 0;
    std::uint64_t messages = 0;
  };
  struct Used {
    const EntityShard* shard = nullptr;
    double seconds = 0;
    std::uint64_t messages = 0;
  };

  std::vector<Used> used_by(const EntityKind& kind);
  static void even_out(std::vector<Used>& shards);

  EntityTable& table_;
  std::map<std::uint64_t, Totals> seen_;  // by EntityShard::key
  Time taken_ = kNever;
};

// Gives the shards of a report their `key`.
void name_heaviest_keys(TrafficMeter& traffic, BusyReport& report);

}  // namespace shardbus::runtime
