// Custom functions that map ids to shards and shards to nodes, and the rebalance policy.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace shardbus {

// Replaces the hash that maps one type's ids to shards. Every node of the cluster must register it
// (NodeOptions::partitioners), because any node may route.
//
// Threads: called for each message on the polling thread; must be fast, pure and the same on all
// nodes. Errors: if it throws or returns no valid shard, the message fails with invalid_argument.
struct CustomPartitioner {
  std::string type;
  std::string id;  // 1..48 bytes of [A-Za-z0-9._:-]; change it whenever the mapping changes
  std::function<std::uint32_t(std::string_view entity_id, std::uint32_t shard_count)> shard_of;
};

// A node that may own the shard.
struct AllocationCandidate {
  std::string name;
  std::string zone;
  std::vector<std::string> roles;
  std::uint32_t capacity = 1;
  std::uint32_t shards =
      0;  // of this type, including earlier choices but not the shard in question
};

// Valid during the call only.
struct AllocationRequest {
  std::string type;
  std::uint32_t shard = 0;
  std::uint32_t shard_count = 0;
  std::string owner;                            // empty: it has none among the candidates
  std::vector<AllocationCandidate> candidates;  // oldest first; never empty
  // Not 0: the request is for this shard, which was split off `shard`.
  std::uint32_t split_shard = 0;
};

// Chooses the node for a shard. Every node must register it (NodeOptions::allocation_strategies),
// because any node may coordinate. It is also asked about owned shards: `owner` keeps one in place.
//
// Threads: called on the coordinator's control thread; must not block or call the library.
// Errors: if it throws or names no candidate, least-shards places the shards that need a node.
struct CustomAllocation {
  std::string id;  // 1..48 bytes of [A-Za-z0-9._:-]
  std::function<std::string(const AllocationRequest&)> choose;
};

// When owned shards of a type move for balance. They still leave a draining or leaving node.
struct RebalancePolicy {
  bool enabled = true;
  // 1..65536. Strategies that count shards tolerate this difference between two nodes. The others
  // move shards while at least this many are not on their chosen node.
  std::uint32_t threshold = 1;
  // Most automatic handoffs of the type at a time, up to 65536; 0: only the cluster's limits apply.
  std::uint32_t concurrency = 0;
  // The rest is for Placement::load_aware. 5..1000: how far over the mean a node's busy time may
  // be.
  std::uint32_t load_threshold_percent = 25;
  // Most moves for load, up to 65536; 0: a third of the shards, and at least 16.
  std::uint32_t load_moves_per_minute = 0;
  // 1..3600. Busy time is averaged over about this long, and must stay uneven for as long.
  std::uint32_t load_smoothing_seconds = 5;

  static constexpr RebalancePolicy none() { return {.enabled = false}; }
  friend bool operator==(const RebalancePolicy&, const RebalancePolicy&) = default;
};

}  // namespace shardbus
