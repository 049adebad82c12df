#pragma once

#include <vector>

#include "shardbus/entity.hpp"

namespace conformance {

// `probe`, `ledger` and `journal`, as ../README.md specifies them.
std::vector<shardbus::EntityType> test_types();
// `showcase` and `account`.
std::vector<shardbus::EntityType> value_types();

}  // namespace conformance
