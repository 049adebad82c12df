// The ready line.
#pragma once

#include <shardbus/node.hpp>
#include <string>

#include "daemon/config.hpp"

namespace shardbusd {

// Empty for a port that is off.
struct Urls {
  std::string http, gateway;
};

// Waits until the node takes part in a cluster. False: it stopped before.
bool wait_until_ready(const shardbus::Node& node);
// Writes the line to stdout and to --ready-fd.
void announce_ready(const shardbus::Node& node, const Config& config, const Urls& urls);

}  // namespace shardbusd
