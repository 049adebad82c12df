// `dead-letters`: lists, redelivers and removes the outbox messages that were given up.
#pragma once

#include "ctl/cli_fwd.hpp"
#include "ctl/session.hpp"

namespace shardbusctl {

void add_dead_letters(CLI::App& app, const Globals& globals);

}  // namespace shardbusctl
