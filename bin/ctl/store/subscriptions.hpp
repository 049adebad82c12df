// The command `subscriptions`: their lag, and pausing, skipping and replaying.
#pragma once

#include "ctl/cli_fwd.hpp"
#include "ctl/session.hpp"

namespace shardbusctl {

void add_subscriptions(CLI::App& app, const Globals& globals);

}  // namespace shardbusctl
