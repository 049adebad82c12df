// `split`, `merge`, `isolate` and `partitions`.
#pragma once

#include "ctl/cli_fwd.hpp"
#include "ctl/session.hpp"

namespace shardbusctl {

void add_partition_commands(CLI::App& app, const Globals& globals);

}  // namespace shardbusctl
