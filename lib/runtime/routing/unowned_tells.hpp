// Looks after the tells to a durable type whose shard this node loses without a handoff.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "runtime/entity/entity_runtime.hpp"
#include "runtime/routing/held_queues.hpp"

namespace shardbus::runtime {

// A tell that this node has routed waits again, ahead of its later ones. Any other has its place
// among those of its sender only here, so the node asks to keep the shard or to get it back. A
// leaving node forwards it to the next owner instead. Failing that, it becomes a dead letter.
class UnownedTells {
 public:
  UnownedTells(DataContext& context, Links& links, ShardTable& shards, HeldQueues& held,
               EntityRuntime& entities)
      : context_(context), links_(links), shards_(shards), held_(held), entities_(entities) {}

  // For RegionReport::keeps. It searches the mailboxes, and updates TypeInfo::kept_for_tells.
  std::vector<std::string> types_to_keep();
  // Takes the tells out of a shard that is about to be dropped.
  void rescue(EntityShard& shard, bool fenced, core::Region::Outputs& out);
  // For a message that no entity has seen. False: it is no such tell, and has to be refused.
  bool rescue(Type& type, ShardId id, const core::Parked& late, core::Region::Outputs& out);
  // Call it regularly for a shard whose region keeps tells.
  void review(Type& type, ShardId id, core::Region::Outputs& out);
  // Counts the tells that regions have been given to keep.
  [[nodiscard]] std::uint64_t kept() const { return kept_; }

 private:
  [[nodiscard]] bool is_routed_here(const Letter& tell) const;
  [[nodiscard]] bool may_keep(const core::Region& region) const;
  bool store_at_stop(const Type& type, wire::Message tell);
  void keep(Type& type, ShardId id, core::Parked tell, core::Region::Outputs& out);

  DataContext& context_;
  Links& links_;
  ShardTable& shards_;
  HeldQueues& held_;
  EntityRuntime& entities_;
  std::map<ShardName, Time> kept_until_;  // in case that no coordinator answers
  std::uint64_t kept_ = 0;
};

}  // namespace shardbus::runtime
