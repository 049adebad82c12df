// The command `status`: a verdict, then all that one node says of itself.
#pragma once

#include "ctl/cli_fwd.hpp"
#include "ctl/session.hpp"

namespace shardbusctl {

void add_status(CLI::App& app, const Globals& globals);

}  // namespace shardbusctl
