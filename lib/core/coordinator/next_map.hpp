// The partition map that follows from an operator's command.
#pragma once

#include "core/coordinator/coordinator_types.hpp"

namespace shardbus::coordinator {

struct NextMap {
  std::vector<Cut> cuts;
  ShardId from;  // loses ids
  ShardId to;
  std::string key{};
};

// For the kinds split, merge, isolate and release. Errors: invalid_argument, exhausted.
Result<NextMap> next_map(const TypeMap& type, const Order& order);

// Whether the table still fits one frame if a type gets one more cut with this key.
bool has_room_for_cut(const AllocationTable& table, const std::string& key);

}  // namespace shardbus::coordinator
