// The administrative asks of WORKERS.md. Both give the reply's payload, within a pass.
#pragma once

#include <string>

#include "runtime/data/data_plane.hpp"

namespace shardbus::runtime {

std::string admin_workers(DataPlane& plane);
std::string admin_failures(DataPlane& plane);

}  // namespace shardbus::runtime
