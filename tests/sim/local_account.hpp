// Runs an account as a C++ entity of a node.
#pragma once

#include "sim/account.hpp"

namespace shardbus::sim {

std::unique_ptr<Entity> make_local_account(Branch& branch, const Context& context);

}  // namespace shardbus::sim
