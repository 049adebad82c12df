// The model entity (../model/README.md).
#pragma once

#include <string>
#include <vector>

#include "lines.hpp"
#include "shardbus/entity.hpp"

namespace conformance {

std::vector<shardbus::EntityType> model_types(const Json& command);
// Ends all waits for that gate, now and later. Safe from any thread.
void open_gate(const std::string& name);

}  // namespace conformance
