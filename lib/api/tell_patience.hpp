// Lets a messenger that turns one tell into several wait for each, beneath any other messengers.
#pragma once

#include <utility>

#include "shardbus/message.hpp"

namespace shardbus::detail {

// Set while `tell_wait` makes an attempt on this thread.
class TellPatience {
 public:
  explicit TellPatience(milliseconds left) : before_(std::exchange(slot(), left)) {}
  ~TellPatience() { slot() = before_; }
  TellPatience(const TellPatience&) = delete;
  TellPatience& operator=(const TellPatience&) = delete;

  // 0 for a plain tell.
  [[nodiscard]] static milliseconds left() { return slot(); }

 private:
  static milliseconds& slot() {
    thread_local milliseconds left{0};
    return left;
  }

  milliseconds before_;
};

}  // namespace shardbus::detail
