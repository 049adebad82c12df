// A token bucket that holds one second of its rate, and can go into debt.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "base/time.hpp"

namespace shardbus::access {

class RateLimit {
 public:
  explicit RateLimit(std::uint32_t per_second) : rate_(per_second), tokens_(rate_) {}

  // `per_second` is 1 or more.
  void set_rate(std::uint32_t per_second) { rate_ = per_second; }
  [[nodiscard]] std::uint32_t rate() const { return static_cast<std::uint32_t>(rate_); }

  // False: no token is left, and none was taken.
  bool take(Time now) {
    refill(now);
    if (tokens_ < 1) return false;
    tokens_ -= 1;
    return true;
  }
  // The same, but leaves half of the bucket to more urgent messages.
  bool take_spare(Time now) {
    refill(now);
    return tokens_ > rate_ / 2 && take(now);
  }
  // For a message that cannot be refused without losing it.
  void charge(Time now) {
    refill(now);
    tokens_ -= 1;
  }
  // How long it takes to pay off what was charged beyond the tokens.
  [[nodiscard]] Duration debt(Time now) {
    refill(now);
    return std::chrono::duration_cast<Duration>(Seconds(std::max(0.0, -tokens_ / rate_)));
  }

 private:
  using Seconds = std::chrono::duration<double>;

  void refill(Time now) {
    if (now <= filled_) return;
    tokens_ = std::min(rate_, tokens_ + Seconds(now - filled_).count() * rate_);
    filled_ = now;
  }

  double rate_;
  double tokens_;
  Time filled_{};
};

}  // namespace shardbus::access
