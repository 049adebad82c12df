// How near the process is to max_memory_bytes.
#pragma once

#include <cstdint>

namespace shardbus::runtime {

enum class MemoryUse : std::uint8_t { low, tight, critical };

}  // namespace shardbus::runtime
