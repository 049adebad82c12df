// Through which node a client sends to each shard of one family: an original shard and its cuts.
//
// The messages carry no generation, so the node that they enter by proxies them and keeps their
// order, whichever map it has. Invariant: an id changes its entry node only after that node has
// answered a fence, or its session has ended. Pure; the rules are in lib/wire/ROUTING.md.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string_view>
#include <vector>

#include "base/model/allocation.hpp"

namespace shardbus::client {

class SplitRoute {
 public:
  struct Lane {
    NodeKey owner;
    NodeKey via;  // where its messages have entered; none: nothing is under way
  };

  // `used`: the node through which the original shard has been served, if any.
  SplitRoute(ShardId root, NodeKey used) : root_(root) { lanes_[root].via = used; }

  // Takes the cuts and their owners. `rows` must have an entry for each.
  void on_map(const TypeTable& rows);
  // From every table, also one without maps.
  void on_root_owner(NodeKey owner) { lanes_[root_].owner = owner; }
  // Gives up the entry nodes of shards whose owner is another node that can be reached.
  void prefer_owners(const std::function<bool(NodeKey)>& reachable);
  void on_way_lost(NodeKey node);

  // The nodes that have to answer a fence. Nothing may be sent while there are any.
  [[nodiscard]] const std::set<NodeKey>& awaited() const { return awaited_; }
  // Whether one of them has not been sent the fence yet.
  [[nodiscard]] bool needs_fence() const { return fence_id_ == 0 && !awaited_.empty(); }
  // `id` must be new for the shard.
  void open_fence(std::uint64_t id) { fence_id_ = id; }
  [[nodiscard]] std::uint64_t fence_id() const { return fence_id_; }
  void on_fence_answer(NodeKey via, std::uint64_t id);

  // The caller sets `via` with the first message.
  [[nodiscard]] Lane& lane_of(std::string_view id);
  // The shard is whole again and nothing is under way, so its ordinary route can take over.
  [[nodiscard]] bool ended() const { return cuts_.empty() && awaited_.empty(); }

 private:
  void retire(NodeKey via);

  ShardId root_;
  std::vector<Cut> cuts_;
  std::map<ShardId, Lane> lanes_;
  std::set<NodeKey> awaited_;
  std::uint64_t fence_id_ = 0;
};

}  // namespace shardbus::client
