// What a cluster's databases hold, as the store counts it for the autopilot.
#pragma once

#include <set>

#include "shardbus/databases.hpp"

namespace shardbus {

// Of the database that serves the shard: copies that a move has kept do not count.
struct ShardCensus {
  std::uint64_t rows = 0;       // entities and events
  std::uint64_t revisions = 0;  // their sum, which each write raises
};

struct Census {
  store::Directory directory{};
  // By root shard. Empty if there is only one database, or a move is unfinished.
  std::map<std::string, std::vector<ShardCensus>> types{};
  std::set<std::string> immovable{};  // types, each counted as one shard
};

}  // namespace shardbus
