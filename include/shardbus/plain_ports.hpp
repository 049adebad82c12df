// Ports for plain ZeroMQ PUSH and SUB sockets. lib/docs/frontend/plain-sockets.md is the guide.
#pragma once

#include <string>
#include <vector>

namespace shardbus {

// For Node::start_with_ports. An address has the form of NodeOptions::listen, and an empty one
// leaves its port closed. Both ports use the node's key, access file and limits.
struct PlainPorts {
  // Takes messages of four frames (type, id, method, payload) as tells.
  std::string pull_listen{};
  // Sends the events that this node commits, as three frames ("TYPE/ID/", cursor, event).
  std::string pub_listen{};
  // The types whose events it sends: 1 to 256 names without "/". They need Persistence::events.
  std::vector<std::string> pub_types{};
};

}  // namespace shardbus
