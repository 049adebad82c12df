// The commands for several databases: store databases, add, remove and move.
#pragma once

#include "ctl/cli_fwd.hpp"
#include "ctl/session.hpp"

namespace shardbusctl {

void add_database_commands(CLI::App& store, const Globals& globals);

}  // namespace shardbusctl
