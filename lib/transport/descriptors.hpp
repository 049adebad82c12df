// libzmq aborts the process if descriptors run out while it sets up a context or a listener.
#pragma once

#include <unistd.h>
#include <string>
#include <vector>

#include "os/descriptors.hpp"
#include "shardbus/status.hpp"

namespace shardbus::transport {

// Errors: exhausted (fewer than `needed` are free now).
inline Status require_descriptors(std::size_t needed) {
  std::vector<int> taken;
  for (int next = 0; taken.size() < needed && (next = os::open_placeholder()) >= 0;)
    taken.push_back(next);
  for (const int descriptor : taken) ::close(descriptor);
  if (taken.size() == needed) return {};
  return {Errc::exhausted, std::to_string(taken.size()) + " file descriptors are free, and " +
                               std::to_string(needed) + " are needed to start; raise ulimit -n"};
}

}  // namespace shardbus::transport
