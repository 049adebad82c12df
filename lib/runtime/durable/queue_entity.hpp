// The built-in type `$enqueue`. Its entity moves each message into its own outbox, and has no
// state, so a drained queue leaves nothing in the store but operation ids, which expire.
#pragma once

#include "shardbus/entity.hpp"

namespace shardbus::runtime {

EntityType queue_entity_type();

}  // namespace shardbus::runtime
