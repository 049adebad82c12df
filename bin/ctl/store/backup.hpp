// store backup, store verify and store restore.
#pragma once

#include "ctl/cli_fwd.hpp"
#include "ctl/session.hpp"

namespace shardbusctl {

void add_backup_commands(CLI::App& store, const Globals& globals);

}  // namespace shardbusctl
