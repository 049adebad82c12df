// A timer that is available through any Messenger.
#pragma once

#include <string_view>

namespace shardbus {

// An ask to this type is never sent and ends in `expired` at its deadline. As a pending ask it is
// bounded, calls back where replies do, and ends when its node or client stops.
inline constexpr std::string_view kDelayType = "$delay";

}  // namespace shardbus
