// Administrative asks about this node's entities. Both give the reply's payload, within a pass.
#pragma once

#include <string>
#include <string_view>

#include "runtime/data/data_plane.hpp"

namespace shardbus::runtime {

// Errors: decode_failed, invalid_argument, no_such_type.
Result<std::string> admin_entities(std::string_view payload, DataPlane& plane);
Result<std::string> admin_entity(std::string_view payload, DataPlane& plane);
std::string admin_stats(DataPlane& plane);
Result<std::string> admin_move_faults(std::string_view payload, DataPlane& plane);

}  // namespace shardbus::runtime
