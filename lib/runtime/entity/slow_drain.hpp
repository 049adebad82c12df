// Keeps a shard's other entities serving while its drain waits for a long handler.
#pragma once

#include <set>
#include <string>

#include "runtime/entity/entity_table.hpp"

namespace shardbus::runtime {

// Whether it handles a message that its host had to run when the drain began.
bool precedes_drain(const Turn& turn);

// The long handlers of some draining shards.
struct LongHandlers {
  // Adds those that have run since `long_ago`.
  void add(const EntityShard& shard, Time long_ago);

  std::set<std::string, std::less<>> methods;
  bool hold_up = false;  // one is from before the drain
};

// Lets the queued messages of idle entities run. Calls of the long methods wait for the next host,
// with all that follow them. Each entity is saved again as soon as it is idle.
void serve_meanwhile(EntityTable& table, EntityShard& shard, const LongHandlers& handlers,
                     Time long_ago);

// A probe has shown that the drain waits for this ask.
void note_needed(EntityShard& shard, const Letter& ask);
// For a drain that a long handler holds up: lets a caller repeat such an ask without a probe, one
// at a time. Probing for each would slow the very backlog that the handler waits behind.
void serve_needed(EntityTable& table, EntityShard& shard);

// The reply through a kept port may need a timer or reminder of its holder, an entity's tell to
// the holder, or the ask of a callback. Returns the first such message, or an earlier one from its
// sender, or null. That may pass the messages before it, because they have other senders.
Letter* next_for_ports(const Work& work, const KeptPorts& ports, bool may_add_port);
// The first timer or reminder that can end before a stop would cut it, or null.
Letter* next_timer(const Work& work, const KeptPorts& ports);
// Returns whether the drain waits for a kept port, and then runs those messages.
bool serve_callbacks(EntityTable& table, EntityShard& shard, const KeptPorts& ports);

}  // namespace shardbus::runtime
