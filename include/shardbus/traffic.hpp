// `ClusterTraffic`: which nodes, shards and entities get the messages.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

namespace shardbus {

// Rates are messages per second at the owner. Shares are of the cluster's rate, 0..1.
struct NodeTraffic {
  std::string node;
  double rate = 0;
  double share = 0;
  std::uint64_t queued = 0;  // messages in mailboxes
};

struct ShardTraffic {
  std::string type;
  std::uint32_t shard = 0;
  std::string node;
  double rate = 0;
  double share = 0;
  std::uint64_t queued = 0;
};

// Estimated from samples.
struct HotKey {
  std::string type;
  std::string id;
  std::uint32_t shard = 0;
  std::string node;
  double rate = 0;
  double share = 0;
  double reads = 0;      // the part of its messages that only read, 0..1
  std::string method{};  // the one that most of its messages call, if any does
  std::string remedy{};  // "none", "cache", "single-flight", "replicate" or "split"
  std::string advice{};  // the reason, as a sentence
};

struct TrafficQuery {
  std::uint32_t keys = 10;    // at most 100
  std::uint32_t shards = 10;  // at most 8192
};

// The last four to five seconds. All lists are sorted with the busiest first.
struct ClusterTraffic {
  std::chrono::milliseconds window{0};
  double rate = 0;
  double mean_node_rate = 0;   // over the nodes that own shards
  double mean_shard_rate = 0;  // over all shards of the busiest shard's type
  std::vector<NodeTraffic> nodes;
  std::vector<ShardTraffic> shards;  // without idle ones
  std::vector<HotKey> keys;
  std::vector<std::string> missing;  // members that did not answer, or are too old to
};

}  // namespace shardbus
