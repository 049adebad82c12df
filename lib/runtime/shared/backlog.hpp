// Counts the accepted messages whose handlers have not finished.
#pragma once

#include <cstddef>

#include "base/model/pressure.hpp"

namespace shardbus::runtime {

struct Backlog {
  [[nodiscard]] QueueSize size() const { return {messages, bytes}; }
  [[nodiscard]] QueueSize limit() const { return {message_limit, byte_limit}; }
  [[nodiscard]] QueueSize without_excess() const {
    return {messages - excess.messages, bytes - excess.bytes};
  }

  std::size_t message_limit = 0;
  std::size_t byte_limit = 0;
  std::size_t messages = 0;
  std::size_t bytes = 0;
  // The part that came when its mailbox had its share already. Other entities do not pay for it.
  QueueSize excess{};
};

}  // namespace shardbus::runtime
