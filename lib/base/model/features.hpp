// What a node can do beyond protocol 1.0, as the strings of PROTOCOL.md section 12.2.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/model/cluster.hpp"

namespace shardbus {

using NodeFeatures = std::vector<std::string>;

inline constexpr std::string_view kLifecycleFeature = "lifecycle";
inline constexpr std::string_view kDurableFeature = "durable";
// The node finds the other side of a split brain by itself, and gives up if that outranks it.
inline constexpr std::string_view kHealingFeature = "healing";
inline constexpr std::string_view kPartitionsFeature = "partitions";
// The node reports its busy time, and as coordinator places by it.
inline constexpr std::string_view kLoadFeature = "load";
// The node runs with the autopilot: it always reports busy time, with the heaviest keys.
inline constexpr std::string_view kAutopilotFeature = "autopilot";
// The node matches the repeat of an operation by its value, not only by its bytes.
inline constexpr std::string_view kValuesFeature = "values";
// As coordinator, the node heeds the stop stage in digests.
inline constexpr std::string_view kCloseFeature = "close";
// The node names its database servers in its digests.
inline constexpr std::string_view kServersFeature = "servers";
// In a large cluster, the node takes the coordinator's heartbeats for signs of life of all members.
inline constexpr std::string_view kQuiescenceFeature = "quiescence";
// Name of the settings that carry features in a join.
inline constexpr const char* kFeatureSetting = "feature";
// Precedes the id of a custom strategy in PlacementSettings::strategy.
inline constexpr std::string_view kCustomStrategy = "custom:";
inline constexpr std::size_t kCustomIdBytesMax = 48;

NodeFeatures features_of(const std::vector<CustomPartitioner>& partitioners,
                         const std::vector<CustomAllocation>& strategies);

bool has_autopilot(const NodeTraits& traits);

// Whether every node needs a custom function, or a recent version, for the type.
bool needs_features(const HostedType& type);

// Why `who` cannot route or place `type`, with the remedy; empty if it can.
std::string missing_feature(const std::string& who, const NodeFeatures& features,
                            const HostedType& type);

}  // namespace shardbus
