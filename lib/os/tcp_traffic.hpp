// What has gone over the TCP connections of this machine, as its kernel counts it.
#pragma once

#include <cstdint>
#include <map>

namespace shardbus::os {

struct TcpTraffic {
  std::uint64_t bytes = 0;    // that the other end has confirmed
  std::uint64_t packets = 0;  // with data
};

// What was sent from each local IPv4 port, over connections that are open now. Needs no rights.
// Errors: std::system_error.
std::map<std::uint16_t, TcpTraffic> sent_by_port();

}  // namespace shardbus::os
