// `shardbusctl spread`: pins the copies of a split key to distinct nodes.
#pragma once

#include "ctl/cli_fwd.hpp"
#include "ctl/session.hpp"

namespace shardbusctl {

void add_spread(CLI::App& app, const Globals& globals);

}  // namespace shardbusctl
