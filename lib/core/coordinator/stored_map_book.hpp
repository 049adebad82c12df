// The partition maps that joining nodes found in their stores. After a restart of the whole
// cluster, a type starts with the newest.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "core/coordinator/repartitioner.hpp"

namespace shardbus::coordinator {

class StoredMapBook {
 public:
  void note(const std::vector<TypeMap>& types);
  // Hands the type its stored map, unless `placed` says that one of its shards has had an owner.
  // False: the type must wait, as it is not known yet whether all members can read that map.
  bool restore(Repartitioner& type, const std::vector<Peer>& peers, bool placed,
               std::vector<Note>& notes);

 private:
  std::map<std::pair<std::string, std::uint32_t>, PartitionMap> maps_;  // by shard count too
};

}  // namespace shardbus::coordinator
