// Which shards of a type need a worker that only some nodes have.
#pragma once

#include <map>

#include "base/model/placement.hpp"
#include "core/coordinator/coordinator_types.hpp"

namespace shardbus::coordinator {

// A shard whose owner reports an unmet need goes to a node that meets it. It is not moved for
// balance again until every node does, so that it does not travel back and forth.
class ShardNeeds {
 public:
  void note(const std::string& type, const std::vector<Peer>& peers);
  // `homes`: the nodes of `view`.
  void constrain(const std::vector<const Peer*>& homes, PlacementSnapshot& view) const;

 private:
  struct Report {
    Need need;
    NodeKey by;  // nobody once it is withdrawn
  };

  std::map<ShardId, Report> reports_;
};

}  // namespace shardbus::coordinator
