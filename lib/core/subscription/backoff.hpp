// When a source tries again after errors that ought to pass, and how long it waits for an answer.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

namespace shardbus::subscription {

// Both times double, up to a limit. Errors that last exhaust it, so that an operator sees them.
class Backoff {
 public:
  using Milliseconds = std::chrono::milliseconds;

  [[nodiscard]] bool has_timed_out() const { return timeouts_ > 0; }
  [[nodiscard]] Milliseconds timeout(Milliseconds usual) const {
    constexpr std::uint32_t kDoublingsMax = 6;
    return usual * (1 << std::min(timeouts_, kDoublingsMax));
  }
  [[nodiscard]] bool is_exhausted() const {
    constexpr std::uint32_t kErrorsMax = 12, kTimeoutsMax = 4;
    return errors_ >= kErrorsMax || std::min(errors_, timeouts_) >= kTimeoutsMax;
  }

  // Counts an error.
  Milliseconds next_delay() {
    constexpr std::uint32_t kDoublingsMax = 7;
    return Milliseconds(10 << std::min(++errors_, kDoublingsMax));
  }
  void on_timeout() { ++timeouts_; }
  // A slow receiver keeps its longer timeout until it has answered quickly.
  void on_progress() { errors_ = 0; }
  void on_quick_answer() { timeouts_ = 0; }

 private:
  std::uint32_t errors_ = 0, timeouts_ = 0;
};

}  // namespace shardbus::subscription
