#include "shardbus/offline_placement.hpp"

#include <set>
#include <stdexcept>

#include "base/hash.hpp"
#include "core/placement/planners.hpp"
#include "wire/limits.hpp"

namespace shardbus {
namespace {

Status check_offline_cluster(const OfflineCluster& cluster) {
  if (cluster.shard_count == 0 || cluster.shard_count > wire::kShardCountMax) {
    return {Errc::invalid_argument,
            "shard_count is " + std::to_string(cluster.shard_count) + "; allowed: 1 to 65536"};
  }
  if (cluster.nodes.empty() || cluster.nodes.size() > wire::kMembersMax) {
    return {Errc::invalid_argument,
            "there are " + std::to_string(cluster.nodes.size()) + " nodes; allowed: 1 to 1024"};
  }
  std::set<std::string_view> seen;
  for (const std::string& name : cluster.nodes) {
    if (name.empty() || !seen.insert(name).second)
      return {Errc::invalid_argument, "the node name '" + name + "' is empty or given twice"};
  }
  return {};
}

const char* strategy_of(Placement placement) {
  if (placement == Placement::rendezvous) return "rendezvous";
  if (placement == Placement::ring) return "ring";
  if (placement == Placement::load_aware) return "load-aware";
  return placement == Placement::weighted ? "weighted" : "least-shards";
}

}  // namespace

std::uint32_t standard_shard(std::string_view id, std::uint32_t shard_count) {
  if (shard_count == 0) throw std::invalid_argument("shard_count is 0; allowed: at least 1");
  return shard_of(id, shard_count).value;
}

Result<std::vector<std::uint32_t>> place_offline(const OfflineCluster& cluster,
                                                 const std::vector<std::uint32_t>& before) {
  if (Status valid = check_offline_cluster(cluster); !valid) return valid;
  if (!before.empty() && before.size() != cluster.shard_count) {
    return Status(Errc::invalid_argument, "`before` has " + std::to_string(before.size()) +
                                              " owners; give one for each shard, or none");
  }
  PlacementSnapshot snapshot;
  snapshot.type = cluster.type;
  snapshot.settings.strategy = strategy_of(cluster.placement);
  snapshot.move_limit = cluster.shard_count;
  for (const std::string& name : cluster.nodes) {
    snapshot.nodes.push_back({.key = NodeKey{snapshot.nodes.size() + 1}, .name = name});
  }
  for (const std::uint32_t owner : before) snapshot.owners.push_back(NodeKey{owner + 1ULL});
  snapshot.owners.resize(cluster.shard_count, kNoNode);
  for (const PlacementMove& move : placement::by_settings(snapshot)) {
    snapshot.owners[move.shard.value] = move.to;
  }
  std::vector<std::uint32_t> owners;
  owners.reserve(cluster.shard_count);
  for (const NodeKey key : snapshot.owners) {
    owners.push_back(static_cast<std::uint32_t>(key.value - 1));
  }
  return owners;
}

}  // namespace shardbus
