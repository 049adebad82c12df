// Gives the clients that are still running at `exit` time to send their tells.
#pragma once

#include <memory>

namespace shardbus::client {

class ClientCore;

// Threads: any.
void flush_at_exit(const std::shared_ptr<ClientCore>& client);

}  // namespace shardbus::client
