// Runs the node from its start to its graceful shutdown.
#pragma once

#include "daemon/config.hpp"
#include "daemon/exit_codes.hpp"

namespace shardbusd {

// `config` has no problems. Call it before any other thread exists.
Exit run(Config& config);

// Ends the process without its exit handlers if a connection attempt to the database still hangs.
// The HTTP library registers OpenSSL's handler as it loads, which frees what that attempt uses.
void exit_if_dialing(int code);

}  // namespace shardbusd
