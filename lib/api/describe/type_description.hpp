// Derives the description of a release from an EntityType (lib/wire/RELEASES.md).
#pragma once

#include <string>

#include "shardbus/entity.hpp"

namespace shardbus::detail {

// It also has what a node would take from the behaviour, so it can stand in a file.
std::string packed_description(const EntityType& type);

// The type with its description, if `entity_type` has made it. That function cannot derive it: it
// may run before `main`, when neither the kinds of events nor the application's globals are ready.
EntityType with_description(EntityType type);

}  // namespace shardbus::detail
