// `shardbusctl keys`: how a sample of keys would spread over shards and nodes. Needs no cluster.
#pragma once

#include "ctl/cli_fwd.hpp"
#include "ctl/session.hpp"

namespace shardbusctl {

void add_keys(CLI::App& app, const Globals& globals);

}  // namespace shardbusctl
