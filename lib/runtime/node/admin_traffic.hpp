// Answers to `traffic`, `latency` and `metrics`. Layout: lib/wire/METRICS.md.
#pragma once

#include <string>
#include <string_view>

#include "runtime/data/data_plane.hpp"

namespace shardbus::runtime {

// Errors: decode_failed, invalid_argument.
Result<std::string> admin_traffic(std::string_view payload, DataPlane& plane);
Result<std::string> admin_latency(std::string_view payload, DataPlane& plane);
std::string admin_metrics(DataPlane& plane);

}  // namespace shardbus::runtime
