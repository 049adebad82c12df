// Traffic as JSON and as text.
#pragma once

#include <cstddef>
#include <shardbus/traffic.hpp>
#include <string>

#include "ctl/payload_json.hpp"

namespace shardbusctl {

Json traffic_json(const shardbus::ClusterTraffic& traffic);
std::string render_hot(const shardbus::ClusterTraffic& traffic);
// At most `rows` nodes, and as many shards and keys.
std::string render_top(const shardbus::ClusterTraffic& traffic, std::size_t rows);

}  // namespace shardbusctl
