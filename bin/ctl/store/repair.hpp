// `store accept`, `store clear-leases` and `store migrate`.
#pragma once

#include "ctl/cli_fwd.hpp"
#include "ctl/session.hpp"

namespace shardbusctl {

void add_repair_commands(CLI::App& store, const Globals& globals);

}  // namespace shardbusctl
