// Decides whether a batch waits for the replies that would add to it. It holds what a client's
// callbacks have sent, and the replies that a node relays to a client. Pure.
//
// Replies to one frame come back in several, one from each owner. If each were passed on at
// once, frames would get ever smaller, and every frame wakes threads on both sides. So the batches
// wait until most recent asks are answered (compare RFC 896). A lone ask never waits, and asks that
// stay open for long cause one wait at most.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "base/time.hpp"

namespace shardbus::core {

class BatchHold {
 public:
  static constexpr Duration kLongest = std::chrono::milliseconds(1);
  static constexpr std::size_t kFullBytes = std::size_t{32} << 10;

  // Nothing waits for fewer replies than `several`.
  explicit BatchHold(std::uint64_t several = 4) : several_(several) {}

  void on_sent(Time now, std::uint32_t asks) {
    if (asks == 0) return;
    if (now >= expected_by_) expected_ = 0;
    expected_ += asks;
    expected_by_ = now + kLongest;
  }
  void on_reply() { expected_ -= expected_ > 0 ? 1 : 0; }
  // Something that must not wait is in a batch: the next decision is to send.
  void hurry() { until_ = Time{}; }

  // At the end of a pass, with the envelopes of all batches and the size of the largest batch.
  // False: send them all now.
  [[nodiscard]] bool holds(Time now, std::uint64_t envelopes, std::size_t bytes) {
    until_ = std::min(until_, expected_by_);
    const bool grows = expected_ >= several_ && kHeldPerExpected * expected_ > envelopes;
    if (grows && envelopes > 0 && bytes < kFullBytes && now < until_) return true;
    until_ = kNever;
    return false;
  }
  // When to decide again; kNever if nothing is held.
  [[nodiscard]] Time until() const { return until_; }

 private:
  static constexpr std::uint64_t kHeldPerExpected = 7;  // enough: seven of eight have come

  std::uint64_t several_;
  std::uint64_t expected_ = 0;  // replies
  Time expected_by_{};
  Time until_ = kNever;
};

}  // namespace shardbus::core
