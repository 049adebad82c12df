// Converts between an entity object of this process and its stored form. Both functions run
// application code, and throw what it does.
#pragma once

#include "runtime/entity/handler_scope.hpp"

namespace shardbus::runtime {

void recover_entity(Entity& entity, const TypeOptions& options, const Recovery& stored);
// Adds the state to the turn's changes if it differs, or a snapshot if one is due.
void capture_state(Entity& entity, const TypeOptions& options, const DurableTurn& turn,
                   Changes& changes);

}  // namespace shardbus::runtime
