// Accounts for tells that are lost with a connection.
#pragma once

#include <string_view>

#include "runtime/shared/context.hpp"

namespace shardbus::runtime {

// Counts and logs those in a frame that was never sent.
void count_lost_tells(DataContext& context, std::string_view frame);

}  // namespace shardbus::runtime
