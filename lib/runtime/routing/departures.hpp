// Decides whether a moving shard may leave: only once its next owner has loaded every state. Until
// then its entities are dormant here, so a refused move loses nothing.
#pragma once

#include <string>
#include <vector>

#include "runtime/entity/entity_runtime.hpp"
#include "runtime/routing/shard_table.hpp"
#include "runtime/routing/state_sender.hpp"

namespace shardbus::runtime {

class Departures {
 public:
  Departures(DataContext& context, Links& links, ShardTable& shards, EntityRuntime& entities)
      : context_(context),
        links_(links),
        shards_(shards),
        entities_(entities),
        sender_(context, links) {}

  // Whether a move should not even begin, because of a long handler.
  bool puts_off(EntityShard& shard);
  // See ShardMoves::Clear.
  Clearance clear(EntityShard& shard, bool stopped);
  // For a shard that goes. States that were not sent ahead become items of its stream.
  void finish(StoppedShard& stopped, NodeKey next);
  [[nodiscard]] StateSender& sender() { return sender_; }
  void tick();

 private:
  void report_delay(const EntityShard& shard, const std::string& why);
  [[nodiscard]] const core::Region& region_of(const EntityShard& shard) const;
  Clearance examine(EntityShard& shard, const core::Region& region, bool stopped);
  Clearance follow(const StateSender::Transfer& transfer);
  [[nodiscard]] std::string objection(const Work& work, NodeKey next);
  [[nodiscard]] std::string name_of(NodeKey node) const;

  DataContext& context_;
  Links& links_;
  ShardTable& shards_;
  EntityRuntime& entities_;
  StateSender sender_;
};

}  // namespace shardbus::runtime
