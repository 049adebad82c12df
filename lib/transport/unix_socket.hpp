// The Unix sockets that may stand beside the TCP ports of nodes, for who runs on the same machine:
// the same messages for less CPU.
//
// The name of one is made of the TCP address that its process holds. It is in Linux's abstract
// namespace, which is like that of ports: there is one per network namespace, and a name ends with
// its process. So a name that exists leads to whom the address leads. One that another user opened
// could lead elsewhere, and is passed over.
#pragma once

#include <string>

namespace shardbus::transport {

// The Unix socket that belongs beside `bound`, a TCP endpoint as ZeroMQ names it after a bind.
std::string unix_socket_of(const std::string& bound);

// How to connect to `endpoint`: by the Unix socket beside it if there is one for us now, else as it
// says. Never blocks. Hosts that are names are left as they are.
std::string nearest(const std::string& endpoint);

}  // namespace shardbus::transport
