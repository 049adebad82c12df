#include "core/placement/planners.hpp"

#include <algorithm>
#include <array>
#include <stdexcept>
#include <utility>

#include "base/model/features.hpp"
#include "core/placement/custom.hpp"
#include "core/placement/least_shards.hpp"
#include "core/placement/load_aware.hpp"
#include "core/placement/pinned.hpp"
#include "core/placement/rendezvous.hpp"
#include "core/placement/ring.hpp"
#include "core/placement/roles.hpp"
#include "core/placement/weighted.hpp"
#include "core/placement/zones.hpp"

namespace shardbus::placement {
namespace {

using Strategy = std::vector<PlacementMove> (*)(const PlacementSnapshot&);

constexpr std::array<std::pair<std::string_view, Strategy>, 5> kStrategies = {{
    {"least-shards", least_shards},
    {"rendezvous", rendezvous},
    {"weighted", weighted},
    {"ring", ring},
    {kLoadAware, load_aware},
}};

std::vector<PlacementMove> constrained(const PlacementSnapshot& snapshot, Planner strategy) {
  if (snapshot.settings.spread_zones) strategy = zones(std::move(strategy));
  return roles(pinned(std::move(strategy)))(snapshot);
}

}  // namespace

Planner planner_named(std::string_view name) {
  for (const auto& [known, strategy] : kStrategies) {
    if (known == name) return strategy;
  }
  return {};
}

std::vector<PlacementMove> by_settings(const PlacementSnapshot& snapshot) {
  Planner strategy = planner_named(snapshot.settings.strategy);
  if (!strategy) strategy = least_shards;
  return constrained(snapshot, std::move(strategy));
}

Planner with_custom(std::vector<CustomAllocation> strategies) {
  return [strategies = std::move(strategies)](const PlacementSnapshot& snapshot) {
    if (!snapshot.settings.strategy.starts_with(kCustomStrategy)) return by_settings(snapshot);
    const std::string id = snapshot.settings.strategy.substr(kCustomStrategy.size());
    const auto found = std::ranges::find(strategies, id, &CustomAllocation::id);
    if (found == strategies.end()) {
      throw std::invalid_argument("this node lacks the allocation strategy '" + id +
                                  "'; add it to NodeOptions::allocation_strategies");
    }
    return constrained(snapshot,
                       [&](const PlacementSnapshot& part) { return custom(part, *found); });
  };
}

}  // namespace shardbus::placement
