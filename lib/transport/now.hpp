// The one place that reads the clock of nodes and clients.
#pragma once

#include "base/time.hpp"
#include "os/clock.hpp"

namespace shardbus::transport {

// It includes the time for which the machine was suspended.
inline Time now() {
  return Time{os::time_since_boot()};
}

}  // namespace shardbus::transport
