// The connecting side of a session, for a node's links and for a client alike.
//
// Guarantees that frames reach the socket in order, and says when to greet, to ping and to give up.
// Its owner encodes the envelopes, and keeps those that have no credit yet.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <string>
#include <utility>

#include "base/time.hpp"
#include "core/delivery/credit.hpp"

namespace shardbus::core {

class OutboundSession {
 public:
  [[nodiscard]] bool down() const { return state_ == State::down; }
  [[nodiscard]] bool greeting() const { return state_ == State::greeting; }
  [[nodiscard]] bool ready() const { return state_ == State::ready; }

  void on_hello_sent(Time now) {
    state_ = State::greeting;
    next_hello_ = now + kHelloPause;
  }
  void on_reject(Time now, Duration retry_after) {
    next_hello_ = now + std::max(retry_after, kHelloPause);
  }
  // With the first grant of credit.
  void on_welcome(std::uint64_t envelopes, std::uint64_t bytes) {
    state_ = State::ready;
    next_hello_ = kNever;
    credit = {};
    credit.grant(envelopes, bytes);
  }
  void on_broken() {
    state_ = State::down;
    next_hello_ = kNever;
  }

  // Closes the batch, and offers each frame to `send` until that returns false.
  template <class Send>
  void flush(Time now, Send send) {
    if (batch_count > 0) {
      if (!blocked.empty() || !send(batch)) blocked.push_back(batch);
      batch.clear();
      batch_count = 0;
      sent = now;
    }
    while (!blocked.empty() && send(blocked.front())) blocked.pop_front();
  }
  // Takes out the frames that the socket has not taken, oldest first. The last may be empty.
  std::deque<std::string> take_frames() {
    blocked.push_back(std::exchange(batch, {}));
    batch_count = 0;
    return std::exchange(blocked, {});
  }

  [[nodiscard]] bool hello_due(Time now) const { return next_hello_ <= now; }
  // Sending does not show that the other side lives, so a busy sender pings too.
  [[nodiscard]] Time ping_at(Duration interval) const {
    return std::max(std::min(sent, heard), pinged) + interval;
  }
  [[nodiscard]] Time silent_at(Duration interval) const { return heard + kSilentPings * interval; }
  // When to greet again, or to offer blocked frames again.
  [[nodiscard]] Time retry_at(Time now) const {
    return blocked.empty() ? next_hello_ : std::min(next_hello_, now + kSocketPause);
  }

  CreditUse credit;
  std::string batch;  // the open frame
  std::uint32_t batch_count = 0;
  std::deque<std::string> blocked;  // frames that the socket did not take
  Time heard{}, sent{}, pinged{};

 private:
  static constexpr Duration kHelloPause = std::chrono::seconds(1);
  static constexpr Duration kSocketPause = std::chrono::milliseconds(5);
  static constexpr int kSilentPings = 4;
  enum class State : std::uint8_t { down, greeting, ready };

  State state_ = State::down;
  Time next_hello_ = kNever;
};

}  // namespace shardbus::core
