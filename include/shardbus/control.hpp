// `ClusterControl`: where entities are, what is moving, and what nodes are doing.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "shardbus/events.hpp"
#include "shardbus/message.hpp"
#include "shardbus/traffic.hpp"

namespace shardbus {

struct ShardAllocation {
  std::string type;
  std::uint32_t shard = 0;
  std::string owner;  // node name; empty: the shard has no living owner
};

struct ActiveEntity {
  std::string id;
  std::string node;
};

struct ActiveEntityPage {
  std::vector<ActiveEntity> entities;  // in byte order of their ids
  std::optional<std::string> next;     // `after` for the next page; none: this is the last
};

struct ShardHandoff {
  std::string type;
  std::uint32_t shard = 0;
  std::string from;
  std::string to;
  std::string reason;  // such as "balance", "leaving" or "ordered"
  milliseconds elapsed{0};
};

// One type on one node. Totals restart when the node rejoins its cluster.
struct EntityTypeStats {
  std::string type;
  std::uint64_t active = 0;   // entities
  std::uint64_t queued = 0;   // messages in mailboxes
  std::uint64_t running = 0;  // handlers and hooks in progress
  std::uint64_t activations = 0;
  std::uint64_t passivations = 0;
  std::uint64_t restarts = 0;
};

struct ClusterNodeStats {
  std::string node;
  bool ready = false;
  milliseconds uptime{0};
  std::uint64_t shards_owned = 0;
  std::uint64_t sessions = 0;
  std::uint64_t pending_asks = 0;
  std::vector<EntityTypeStats> types;
  std::map<std::string, std::uint64_t> counters;  // lib/docs/observe/monitoring.md
};

// Made by Node::control or Client::control. No call starts an entity.
//
// Ownership: copyable; may outlive its node or client, and then fails with `stopped`.
// Threads: any. Calls block, so not in callbacks or inline handlers (would_deadlock).
// Errors: those of an ask; not_ready outside a cluster; version_mismatch if a node is too old.
class SHARDBUS_EXPORT ClusterControl {
 public:
  // `timeout` applies to each request to a node.
  explicit ClusterControl(std::shared_ptr<Messenger> via, milliseconds timeout = kDefaultAskTimeout)
      : via_(std::move(via)), timeout_(timeout) {}

  // The entity's shard and its owner. Errors: no_such_type.
  Result<ShardAllocation> owner_for(const std::string& type, const std::string& id) const;
  // Every shard of the type, or of all types. Errors: no_such_type.
  Result<std::vector<ShardAllocation>> allocations(const std::string& type = {}) const;
  // Up to `limit` (1..1000) active entities of the whole cluster with ids above `after`. Not a
  // snapshot: an entity whose shard is moving may be absent. Fails if any member does not answer.
  Result<ActiveEntityPage> entities(const std::string& type,
                                    const std::optional<std::string>& after = {},
                                    std::uint32_t limit = 1000) const;
  // Handoffs in progress. Errors: not_ready while there is no coordinator.
  Result<std::vector<ShardHandoff>> handoffs() const;
  // Of every member, or of the one named. Errors: no_such_node.
  Result<std::vector<ClusterNodeStats>> stats(const std::string& node = {}) const;
  // The busiest nodes, shards and keys. Members that do not answer are listed in the result; it
  // fails only if none does. Errors: invalid_argument.
  Result<ClusterTraffic> traffic(const TrafficQuery& query = {}) const;
  // Reports events from now on. Errors: invalid_argument without a topic.
  Result<EventSubscription> subscribe(EventTopics topics = {}) const;

 private:
  std::shared_ptr<Messenger> via_;
  milliseconds timeout_;
};

}  // namespace shardbus
