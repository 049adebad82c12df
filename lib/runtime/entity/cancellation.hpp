// The owner's side of cancellation, for every kind of host.
#pragma once

#include "runtime/entity/entity_table.hpp"

namespace shardbus::runtime {

// Handles `$cancel`. Queued asks are removed. A turn is aborted once neither a caller nor a repeat
// waits for it.
void cancel_asks(EntityTable& table, AskTable& replies, EntityShard& shard,
                 const wire::Message& message, Time now);

}  // namespace shardbus::runtime
