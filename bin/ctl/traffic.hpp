// The commands that show where the load is: `hot` and `top`.
#pragma once

#include "ctl/cli_fwd.hpp"
#include "ctl/session.hpp"

namespace shardbusctl {

void add_traffic(CLI::App& app, const Globals& globals);

}  // namespace shardbusctl
