// `shardbusctl keygen`.
#pragma once

#include "ctl/cli_fwd.hpp"
#include "ctl/session.hpp"

namespace shardbusctl {

void add_keygen(CLI::App& app, const Globals& globals);

}  // namespace shardbusctl
