// Settings of an entity type.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "shardbus/durability.hpp"
#include "shardbus/lifecycle.hpp"
#include "shardbus/placement.hpp"

namespace shardbus {

// What a node does with shards of a type that it owns when it has no majority behind it any more.
enum class Consistency : std::uint8_t {
  available,  // it goes on as the downing policy says; after a crash and a partition together two
              // nodes may own a shard until they hear each other again
  strict,     // it starts no handler, and lets no answer out; messages wait, at most until their
              // deadline. Not for workers.
};

// Which node gets which shard of a type.
enum class Placement : std::uint8_t {
  least_shards,  // as equal numbers as can be, by few moves
  rendezvous,    // by hash, in proportion to capacity: the same node again after a restart
  weighted,      // as least_shards, in proportion to capacity
  ring,          // consistent hashing, in proportion to capacity
  load_aware,    // by measured busy time, in proportion to capacity; see RebalancePolicy
};

// Settings of an entity type; the same on every node that hosts it.
struct TypeOptions {
  std::uint32_t shard_count = 256;  // 1..65536; fixed for the life of the cluster
  // Per entity, 1..1'000'000. Clients that tell an entity with a longer queue are slowed down. With
  // NodeOptions::workers > 0, further asks fail with mailbox_full.
  std::uint32_t mailbox_messages = 1000;
  Consistency consistency = Consistency::available;
  Placement placement = Placement::least_shards;
  // Only nodes with this role run it; others that host it just route. Empty: all. 0..64 bytes.
  std::string role{};
  bool spread_zones = false;  // as equally over the nodes' zones as their capacity allows
  LifecycleOptions lifecycle{};
  // Id of one of NodeOptions::allocation_strategies, which replaces `placement`; empty: none.
  std::string allocation_strategy{};
  RebalancePolicy rebalance{};
  // Makes the entities durable. Needs NodeOptions::store, and rules out reentrant methods.
  Persistence persistence = Persistence::none;
  DurabilityOptions durability{};
  UpgradeHook upgrade{};  // empty: data of an older version is refused
  // Active entities restart without a message after a move or crash, until they are passivated.
  bool remember = false;
  // For `entity_type<T>`: a handoff may not drop a field either, every member of a stored struct
  // must be listed in its macro, and a member `state` is the whole state. See
  // lib/docs/entities/values.md.
  bool strict_state = false;
  // Further roles that a node needs. Joined by commas, all roles have at most 64 bytes.
  std::vector<std::string> roles{};
  // Stores what the entity's `view() const` returns with every change, for queries. Needs
  // persistence. See lib/docs/frontend/views.md.
  bool view = false;
};

}  // namespace shardbus
