// `queues`: lists the stored tells that wait, and gives up those of a type without a worker.
#pragma once

#include "ctl/cli_fwd.hpp"
#include "ctl/session.hpp"

namespace shardbusctl {

void add_queues(CLI::App& app, const Globals& globals);

}  // namespace shardbusctl
