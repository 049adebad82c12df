// `shardbusctl watch`: prints the result of a read-only method whenever it changes.
#pragma once

#include "ctl/cli_fwd.hpp"
#include "ctl/session.hpp"

namespace shardbusctl {

void add_watch(CLI::App& app, const Globals& globals);

}  // namespace shardbusctl
