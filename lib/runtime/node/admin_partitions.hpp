// The administrative methods `repartition` and `partitions` (ADMIN.md).
#pragma once

#include <optional>
#include <string>

#include "runtime/control/control_plane.hpp"
#include "runtime/shared/ports.hpp"

namespace shardbus::runtime {

// None: the call is for another method.
std::optional<Result<std::string>> answer_partitions(const AdminCall& call, Time now,
                                                     control::ControlPlane& plane);

}  // namespace shardbus::runtime
