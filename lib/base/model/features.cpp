#include "base/model/features.hpp"

#include <algorithm>

#include "base/model/type_settings.hpp"

namespace shardbus {
namespace {

constexpr std::string_view kPartitionerFeature = "partitioner ";
constexpr std::string_view kStrategyFeature = "strategy ";

std::string partitioner_in(const NodeFeatures& features, std::string_view type) {
  for (std::string_view feature : features) {
    if (!feature.starts_with(kPartitionerFeature)) continue;
    feature.remove_prefix(kPartitionerFeature.size());
    const std::size_t gap = feature.find(' ');
    if (gap != std::string_view::npos && feature.substr(gap + 1) == type) {
      return std::string(feature.substr(0, gap));
    }
  }
  return {};
}

}  // namespace

NodeFeatures features_of(const std::vector<CustomPartitioner>& partitioners,
                         const std::vector<CustomAllocation>& strategies) {
  NodeFeatures features{std::string(kLifecycleFeature), std::string(kDurableFeature)};
  features.emplace_back(kHealingFeature);
  features.emplace_back(kPartitionsFeature);
  features.emplace_back(kLoadFeature);
  features.emplace_back(kValuesFeature);
  features.emplace_back(kCloseFeature);
  features.emplace_back(kServersFeature);
  features.emplace_back(kQuiescenceFeature);
  for (const CustomPartitioner& one : partitioners) {
    features.emplace_back(kPartitionerFeature).append(one.id).append(" ").append(one.type);
  }
  for (const CustomAllocation& one : strategies)
    features.emplace_back(kStrategyFeature).append(one.id);
  return features;
}

bool has_autopilot(const NodeTraits& traits) {
  return std::ranges::count(traits.features, kAutopilotFeature) > 0;
}

bool needs_features(const HostedType& type) {
  return !type.placement.partitioner.empty() || type.placement.persistence != Persistence::none ||
         type.placement.strategy.starts_with(kCustomStrategy);
}

std::string missing_feature(const std::string& who, const NodeFeatures& features,
                            const HostedType& type) {
  const PlacementSettings& wanted = type.placement;
  if (wanted.persistence != Persistence::none &&
      std::ranges::count(features, kDurableFeature) == 0) {
    return "type '" + type.name + "' is durable, which " + who + " does not support; upgrade it";
  }
  if (const std::string has = partitioner_in(features, type.name); has != wanted.partitioner) {
    return "partitioner of type '" + type.name + "': its host has " +
           partitioner_text(wanted.partitioner) + ", " + who + " has " + partitioner_text(has) +
           "; set the same NodeOptions::partitioners on all nodes, and name the id in workers";
  }
  if (!wanted.strategy.starts_with(kCustomStrategy)) return {};
  const std::string id = wanted.strategy.substr(kCustomStrategy.size());
  if (std::ranges::count(features, std::string(kStrategyFeature) + id) > 0) return {};
  return "type '" + type.name + "' uses the allocation strategy '" + id + "', which " + who +
         " lacks; add it to NodeOptions::allocation_strategies on all nodes";
}

}  // namespace shardbus
