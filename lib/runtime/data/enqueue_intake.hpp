// Checks a caller's ask to `$enqueue`, and routes it to the queue of its entity.
#pragma once

#include "runtime/data/data_parts.hpp"

namespace shardbus::runtime {

// This is the only way from a caller to a queue. The ask has been answered or routed on `ok`;
// anything else is the router's refusal.
Errc take_enqueue(DataParts& parts, const wire::Message& ask, std::uint64_t slot);

}  // namespace shardbus::runtime
