// Looks after the tells to a durable type whose shard this node loses without a handoff.
#pragma once

#include <string>
#include <vector>

#include "runtime/entity/entity_runtime.hpp"
#include "runtime/routing/held_queues.hpp"

namespace shardbus::runtime {

// A tell that this node has routed waits again, ahead of its later ones. Any
// other has its place among those of its sender only in its mailbox, so the node asks to keep the
// shard. If the shard goes anyway, the tell becomes a dead letter.
class UnownedTells {
 public:
  UnownedTells(DataContext& context, Links& links, ShardTable& shards, HeldQueues& held,
               EntityRuntime& entities)
      : context_(context), links_(links), shards_(shards), held_(held), entities_(entities) {}

  // For RegionReport::keeps. It searches the mailboxes, and updates TypeInfo::kept_for_tells.
  std::vector<std::string> types_to_keep();
  // Takes the tells out of a shard that is about to be dropped.
  void rescue(EntityShard& shard, bool fenced);
  // For a message that no entity has seen. False: it is no such tell, and has to be refused.
  bool rescue(const Type& type, const wire::Message& late);

 private:
  [[nodiscard]] bool is_routed_here(const Letter& tell) const;

  DataContext& context_;
  Links& links_;
  ShardTable& shards_;
  HeldQueues& held_;
  EntityRuntime& entities_;
};

}  // namespace shardbus::runtime
