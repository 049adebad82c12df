#include "core/placement/least_shards.hpp"

#include <algorithm>
#include "core/placement/level.hpp"

namespace shardbus::placement {

std::vector<PlacementMove> least_shards(const PlacementSnapshot& snapshot) {
  std::vector<std::uint64_t> weights;
  weights.reserve(snapshot.nodes.size());
  std::uint64_t sum = 0;
  for (const PlacementNode& node : snapshot.nodes)
    sum += weights.emplace_back(std::max(node.workers, 1U));
  // Every host waits for a shard before it is ready.
  if (sum > snapshot.owners.size()) weights.assign(weights.size(), 1);
  return level(snapshot, weights, lowest_first(snapshot));
}

}  // namespace shardbus::placement
