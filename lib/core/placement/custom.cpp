#include "core/placement/custom.hpp"

#include <algorithm>
#include <stdexcept>

#include "core/placement/settle.hpp"
#include "core/placement/view.hpp"

namespace shardbus::placement {

std::vector<PlacementMove> custom(const PlacementSnapshot& snapshot,
                                  const CustomAllocation& strategy) {
  const View view(snapshot);
  AllocationRequest request;
  request.type = snapshot.type;
  request.shard_count = static_cast<std::uint32_t>(snapshot.owners.size() - snapshot.roots.size());
  std::vector<AllocationCandidate>& nodes = request.candidates;
  nodes.reserve(snapshot.nodes.size());
  for (const PlacementNode& node : snapshot.nodes) {
    nodes.push_back({node.name, node.traits.zone, node.traits.roles, node.traits.capacity});
  }
  for (const NodeKey owner : snapshot.owners) {
    if (view.has(owner)) ++nodes[view.index_of(owner)].shards;
  }
  return settle(snapshot, [&](std::uint32_t shard) {
    const bool split = shard >= request.shard_count;
    request.shard = split ? snapshot.roots[shard - request.shard_count].value : shard;
    request.split_shard = split ? shard : 0;
    request.owner.clear();
    if (const std::size_t owner = view.index_of(view.owner(shard)); owner < nodes.size()) {
      request.owner = nodes[owner].name;
      --nodes[owner].shards;
    }
    const std::string name = strategy.choose(request);
    const auto chosen = std::ranges::find(nodes, name, &AllocationCandidate::name);
    if (chosen == nodes.end()) {
      throw std::invalid_argument("allocation strategy '" + strategy.id + "' chose '" +
                                  name.substr(0, 80) + "' for shard " + std::to_string(shard) +
                                  "; return the name of a candidate");
    }
    ++chosen->shards;
    return snapshot.nodes[static_cast<std::size_t>(chosen - nodes.begin())].key;
  });
}

}  // namespace shardbus::placement
