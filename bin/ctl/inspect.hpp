// The commands on top of ClusterControl: entities, stats, handoffs and events.
#pragma once

#include "ctl/cli_fwd.hpp"
#include "ctl/session.hpp"

namespace shardbusctl {

void add_inspect(CLI::App& app, const Globals& globals);

}  // namespace shardbusctl
