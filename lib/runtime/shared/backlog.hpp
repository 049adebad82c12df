// Counts the accepted messages whose handlers have not finished.
#pragma once

#include <cstddef>

namespace shardbus::runtime {

struct Backlog {
  [[nodiscard]] bool full() const { return messages >= message_limit || bytes >= byte_limit; }
  // The remaining quarter is for what senders have in flight.
  [[nodiscard]] bool nearly_full() const {
    return 4 * messages >= 3 * message_limit || 4 * bytes >= 3 * byte_limit;
  }

  std::size_t message_limit = 0;
  std::size_t byte_limit = 0;
  std::size_t messages = 0;
  std::size_t bytes = 0;
};

// Exists while one mailbox is over its limit. Sessions that filled it hold a weak pointer.
struct Congestion {
  const Backlog* backlog = nullptr;
};

}  // namespace shardbus::runtime
