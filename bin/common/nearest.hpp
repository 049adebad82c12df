// Guesses what a mistyped word was meant to be.
#pragma once

#include <shardbus/detail/nearest.hpp>

namespace shardbus_tools {

using shardbus::detail::nearest;

}  // namespace shardbus_tools
