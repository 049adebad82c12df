#pragma once

#include <vector>

#include "shardbus/entity.hpp"

namespace conformance {

// `probe`, `ledger` and `journal`, as ../README.md specifies them.
std::vector<shardbus::EntityType> test_types();

}  // namespace conformance
