// What the node that asks to join and the node that answers have in common.
#pragma once

#include <vector>

#include "runtime/control/control_config.hpp"

namespace shardbus::control {

// A joiner that stopped asking is forgotten, and so is a cluster that stopped answering.
inline constexpr Duration kJoinerForgotten = std::chrono::seconds(2);

// The settings that the two compare.
std::vector<Setting> join_settings(const ControlConfig& config);
JoinRefused duplicate(const NodeInfo& known, const NodeInfo& asks);

}  // namespace shardbus::control
