// Runs the node from its start to its graceful shutdown.
#pragma once

#include "daemon/config.hpp"
#include "daemon/exit_codes.hpp"

namespace shardbusd {

// `config` has no problems. Call it before any other thread exists.
Exit run(Config& config);

}  // namespace shardbusd
