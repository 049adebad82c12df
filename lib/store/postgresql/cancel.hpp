// Ends a call on the server. Closing the connection is not enough: a server process that waits
// for a lock or a standby does not notice that, and keeps one of `max_connections`.
#pragma once

#include "store/postgresql/connection.hpp"

namespace shardbus::store::postgresql {

// Blocks for at most 50 ms. The connection closes after the request, because a pooler forwards
// one only for a client that is still there. Threads: safe from any.
void cancel_and_close(Handle connection);

}  // namespace shardbus::store::postgresql
