// A monotonic clock that keeps running while the machine is suspended.
#pragma once

#include <chrono>
#include <ctime>

namespace shardbus::os {

// CLOCK_MONOTONIC stands still during a suspension; both cost the same.
inline std::chrono::nanoseconds time_since_boot() {
  timespec read{};
  ::clock_gettime(CLOCK_BOOTTIME, &read);
  return std::chrono::seconds(read.tv_sec) + std::chrono::nanoseconds(read.tv_nsec);
}

}  // namespace shardbus::os
