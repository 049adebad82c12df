#include "client/split_route.hpp"

#include <utility>

#include "wire/client_map.hpp"

namespace shardbus::client {

void SplitRoute::on_map(const TypeTable& rows) {
  std::vector<Cut> cuts;
  for (const Cut& cut : rows.map.cuts) {
    if (cut.root == root_) cuts.push_back(cut);
  }
  if (cuts != cuts_) {
    for (const auto& [shard, lane] : lanes_) retire(lane.via);
    lanes_.clear();
    cuts_ = std::move(cuts);
  }
  for (const Cut& cut : cuts_) lanes_[cut.shard].owner = rows.entries[cut.shard.value].owner;
}

void SplitRoute::prefer_owners(const std::function<bool(NodeKey)>& reachable) {
  for (const auto& [shard, lane] : lanes_) {
    if (lane.via != lane.owner && reachable(lane.owner)) retire(lane.via);
  }
}

void SplitRoute::on_way_lost(NodeKey node) {
  awaited_.erase(node);
  for (auto& [shard, lane] : lanes_) {
    if (lane.via == node) lane.via = kNoNode;
  }
}

void SplitRoute::on_fence_answer(NodeKey via, std::uint64_t id) {
  if (id == fence_id_) awaited_.erase(via);
}

SplitRoute::Lane& SplitRoute::lane_of(std::string_view id) {
  const std::string digest = wire::key_digest(hash_tag(id));
  for (const Cut& cut : cuts_) {
    if (cut.key == digest) return lanes_[cut.shard];
  }
  return lanes_[leaf_of(cuts_, root_, id)];
}

// One fence follows all that the family has sent through the node.
void SplitRoute::retire(NodeKey via) {
  if (via == kNoNode) return;
  on_way_lost(via);
  awaited_.insert(via);
  fence_id_ = 0;
}

}  // namespace shardbus::client
