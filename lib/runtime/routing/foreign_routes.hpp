// Finds routes whose owner is unknown or dead, and was not chosen by this table's coordinator.
//
// A route takes any newer generation from a `moved` notice or a fence's answer. One from the other
// side of a split brain can be newer than every entry that the table will ever have, so that the
// route would ignore the table for good.
#pragma once

#include <map>
#include <vector>

#include "runtime/routing/shard_table.hpp"

namespace shardbus::runtime {

class ForeignRoutes {
 public:
  struct Route {
    Type* type;
    ShardId id;
    TableEntry listed;  // by the table; its owner is linked
  };

  ForeignRoutes(DataContext& context, ShardTable& shards, Links& links)
      : context_(context), shards_(shards), links_(links) {}

  // Looks at most once a second, and gives the routes that were foreign at the last look too. A new
  // coordinator's table gets that long to arrive.
  std::vector<Route> overdue();

 private:
  [[nodiscard]] bool reaches(NodeKey node) const {
    return node == context_.self() || links_.takes(node);
  }

  DataContext& context_;
  ShardTable& shards_;
  Links& links_;
  std::map<std::pair<std::uint32_t, ShardId>, Generation> seen_;  // by type and shard
  Time next_look_{};
};

}  // namespace shardbus::runtime
