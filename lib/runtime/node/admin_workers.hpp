// The administrative asks of WORKERS.md.
#pragma once

#include <string>

#include "runtime/data/data_plane.hpp"

namespace shardbus::runtime {

// Whether it is a type of the application that no member hosts.
bool is_unhosted(Catalog& catalog, const std::string& type);

// Both give the reply's payload, within a pass.
std::string admin_workers(DataPlane& plane);
std::string admin_failures(DataPlane& plane);

}  // namespace shardbus::runtime
