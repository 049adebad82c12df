// Converts between an entity object of this process and its stored form. Both functions run
// application code, and throw what it does.
#pragma once

#include "runtime/entity/handler_scope.hpp"

namespace shardbus::runtime {

// Returns why it failed, or nothing. `state` stays null if the entity has none.
std::string save_entity(Entity& entity, std::shared_ptr<const std::string>& state);

void recover_entity(Entity& entity, const TypeOptions& options, const Recovery& stored);
// Adds the state to the turn's changes if it differs, or a snapshot if one is due.
void capture_state(Entity& entity, const TypeOptions& options, const DurableTurn& turn,
                   Changes& changes);

}  // namespace shardbus::runtime
