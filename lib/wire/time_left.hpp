// `time_left_ms` counts from the receipt of an ask, so its sender has to deduct its own delays.
#pragma once

#include <string>

#include "base/time.hpp"

namespace shardbus::wire {

// An ask needs at least this, because 0 means that it has no deadline of its own.
inline constexpr std::uint32_t kLeastTimeLeftMs = 1;

// For an envelope that this process has encoded. Deducts `waited` from an ask, or from the ask in a
// stream item, and leaves others alone. The size stays the same, so it needs the same credit.
// False: it is an ask whose time is up, and must not be sent. A stream item has a number and must
// always be sent, so its ask is left with kLeastTimeLeftMs.
[[nodiscard]] bool deduct_wait(std::string& envelope, Duration waited);

}  // namespace shardbus::wire
