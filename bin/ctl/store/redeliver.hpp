// Sends a dead letter to its receiver again.
#pragma once

#include <cstdint>
#include <string>

#include "ctl/session.hpp"

namespace shardbusctl {

// An empty `operation` is derived from the letter, so that repeating the command applies it once.
// Errors end the command.
void redeliver(const Globals& globals, std::uint64_t number, std::string operation);

}  // namespace shardbusctl
