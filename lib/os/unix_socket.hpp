// Unix sockets with abstract names, which have no file and so no permissions.
#pragma once

#include <sys/types.h>
#include <optional>
#include <string>

namespace shardbus::os {

// Connects an unused Unix stream socket to the name, and returns the user who listens there.
// Nothing if nobody does. The name must fit a socket address.
std::optional<uid_t> user_listening_at(int socket, const std::string& name);

}  // namespace shardbus::os
