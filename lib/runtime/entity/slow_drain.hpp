// Keeps a shard's other entities serving while a graceful stop waits for a long handler.
#pragma once

#include "runtime/entity/entity_table.hpp"

namespace shardbus::runtime {

// If a handler from before the drain has run since `long_ago`, lets the queued messages of idle
// entities run too, and returns true. Calls of the long methods wait for the next host, with all
// that follow them. Each entity is saved again as soon as it is idle.
bool serve_meanwhile(EntityTable& table, EntityShard& shard, Time long_ago);

// For a shard whose last host is leaving: lets the messages run that have been waiting for it, and
// would otherwise be lost. The background work of a durable type waits for the next host instead.
void admit_owed(EntityTable& table, EntityShard& shard);

}  // namespace shardbus::runtime
