// Where a cluster would put ids and shards, computed without one. Threads: any.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "shardbus/status.hpp"
#include "shardbus/type_options.hpp"

namespace shardbus {

// The shard of an id under the standard hash. Throws std::invalid_argument if `shard_count` is 0.
SHARDBUS_EXPORT std::uint32_t standard_shard(std::string_view id, std::uint32_t shard_count);

struct OfflineCluster {
  std::string type;
  std::uint32_t shard_count = 256;  // 1..65536
  Placement placement = Placement::least_shards;
  std::vector<std::string> nodes;  // 1..1024 distinct names, oldest first; of equal capacity
};

// The owner of each shard once rebalancing has ended, as an index into `cluster.nodes`. `before`:
// an earlier result to rebalance from; empty: no shard has an owner. Errors: invalid_argument.
SHARDBUS_EXPORT Result<std::vector<std::uint32_t>> place_offline(
    const OfflineCluster& cluster, const std::vector<std::uint32_t>& before = {});

}  // namespace shardbus
