#include "core/coordinator/shard_needs.hpp"

namespace shardbus::coordinator {

void ShardNeeds::note(const std::string& type, const std::vector<Peer>& peers) {
  for (auto& [shard, report] : reports_) report.by = kNoNode;
  for (const Peer& peer : peers) {
    const HostedType* const hosted = find_hosted(peer.hosts, type);
    if (hosted == nullptr || peer.dead) continue;
    for (const auto& [shard, need] : hosted->workers.unmet) {
      if (shard.value < hosted->shard_count + kCutsMax) reports_[shard] = {need, peer.key};
    }
  }
}

void ShardNeeds::constrain(const std::vector<const Peer*>& homes, PlacementSnapshot& view) const {
  for (const auto& [shard, report] : reports_) {
    const std::uint32_t i = shard.value;
    if (i >= view.owners.size()) break;
    std::vector<NodeKey> able;
    for (const Peer* const home : homes) {
      if (find_hosted(home->hosts, view.type)->workers.declares(report.need))
        able.push_back(home->key);
    }
    if (able.empty() || able.size() == homes.size()) continue;
    if (std::ranges::count(able, view.owners[i]) > 0) {
      view.resting[i] = true;
    } else if (report.by == view.owners[i] && view.pins[i] == kNoNode) {
      view.pins[i] = able[i % able.size()];
    }
  }
}

}  // namespace shardbus::coordinator
