// The part of `shardbusctl plan` that is about measured load.
#pragma once

#include <shardbus/traffic.hpp>
#include <string>

#include "ctl/payload_json.hpp"

namespace shardbusctl {

// Gives each hot shard of a plan its `key`, `remedy` and `advice`. `traffic` is null if it could
// not be read. `maps` are the `types` of the `partitions` request.
void advise_on_hot_shards(Json& plan, const shardbus::ClusterTraffic* traffic, const Json& maps);
// Empty if no type is load-aware, or the coordinator is too old to say.
std::string render_plan_load(const Json& plan);
// Empty while the autopilot is off.
std::string render_plan_autopilot(const Json& plan);

}  // namespace shardbusctl
