// Bounds the deliveries that one subscription has on their way from one node.
#pragma once

#include <algorithm>

#include "base/invariant.hpp"
#include "base/model/subscription.hpp"

namespace shardbus::subscription {

inline constexpr std::uint32_t kRoundMax = 256;  // events of one source

// A receiver of many sources gets no longer a mailbox than any other, and a slow one a short one.
// Sources that have timed out share half of the window, so receivers that hang stop no others.
class DeliveryWindow {
 public:
  struct Load {
    std::size_t events = 0, bytes = 0;
    bool is_slow = false;  // its source has timed out before
  };

  DeliveryWindow(const SubscriptionSpec& spec, std::size_t events, std::size_t bytes)
      : receivers_(spec.to ? 1 : spec.buckets), limit_{events, bytes} {}

  // Both in events.
  [[nodiscard]] std::size_t size() const {
    return receivers_ == 0 ? limit_.events : std::min(limit_.events, receivers_ * per_receiver_);
  }
  [[nodiscard]] std::size_t room() const {
    return used_.bytes > limit_.bytes ? 0 : size() - std::min(size(), used_.events);
  }
  [[nodiscard]] bool admits_slow() const { return slow_events_ <= size() / 2; }

  void take(const Load& load) {
    used_ = {used_.events + load.events, used_.bytes + load.bytes};
    if (load.is_slow) slow_events_ += load.events;
  }
  void release(const Load& load) {
    invariant(load.events <= used_.events && load.bytes <= used_.bytes,
              "a window releases only what it has taken");
    used_ = {used_.events - load.events, used_.bytes - load.bytes};
    if (load.is_slow) slow_events_ -= load.events;
  }
  void on_applied(bool quickly) {
    constexpr std::size_t kFewest = 4;
    per_receiver_ = std::clamp<std::size_t>(quickly ? per_receiver_ + 1 : per_receiver_ / 2,
                                            kFewest, kRoundMax);
  }

 private:
  std::size_t receivers_;  // 0: each source has its own
  Load limit_, used_;
  std::size_t slow_events_ = 0;
  std::size_t per_receiver_ = 16;
};

}  // namespace shardbus::subscription
