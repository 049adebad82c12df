// The sender's side of a split or merge: switches this node to a new partition map, and confirms
// to the coordinator that nothing is under way that the change could reorder.
#pragma once

#include <map>
#include <vector>

#include "runtime/routing/router.hpp"

namespace shardbus::runtime {

class PartitionRoutes {
 public:
  PartitionRoutes(DataContext& context, const RoutingParts& parts, Router& router)
      : context_(context),
        links_(parts.links),
        shards_(parts.shards),
        held_(parts.held),
        router_(router) {}

  // Sends nothing; `release` follows. Returns the shards whose ids have changed.
  std::vector<ShardId> install(Type& type, const PartitionMap& map);
  void release(Type& type, const std::vector<ShardId>& changed);

  // For the steps `prepare` and `adopt`.
  void on_command(Type& type, const PartitionCommand& command);
  void answer(const Type& type, Generation ticket, std::string refusal = {});
  [[nodiscard]] bool busy() const { return open_ > 0; }
  void step();

 private:
  struct Flush {
    Generation ticket;
    TableEntry entry;
    std::vector<ShardId> unfenced;
    std::vector<ShardId> fenced{};
    std::vector<ShardId> fenced_region{};  // of `unfenced`: the first of their two fences is out
    Time asked{};
    bool open = false;
  };

  bool advance(Type& type, Flush& flush);
  bool fence(Type& type, ShardId id, Flush& flush);
  [[nodiscard]] bool linked(NodeKey node) const {
    return node == context_.self() || links_.takes(node);
  }

  DataContext& context_;
  Links& links_;
  ShardTable& shards_;
  HeldQueues& held_;
  Router& router_;
  std::map<std::uint32_t, Flush> flushes_;  // the last of each type
  std::size_t open_ = 0;
};

}  // namespace shardbus::runtime
