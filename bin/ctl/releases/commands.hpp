// The commands `describe` and `releases`.
#pragma once

#include "ctl/cli_fwd.hpp"
#include "ctl/session.hpp"

namespace shardbusctl {

void add_release_commands(CLI::App& app, const Globals& globals);

}  // namespace shardbusctl
