// The headings under which --help lists the commands.
#pragma once

#include "ctl/cli_fwd.hpp"

namespace shardbusctl {

// Call it after adding all commands.
void group_commands(CLI::App& app);

}  // namespace shardbusctl
