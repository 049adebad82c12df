// The command `workers`, which asks every member.
#pragma once

#include "ctl/cli_fwd.hpp"
#include "ctl/session.hpp"

namespace shardbusctl {

void add_workers(CLI::App& app, const Globals& globals);

}  // namespace shardbusctl
