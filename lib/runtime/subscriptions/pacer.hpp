// Lets events gather in their sources while very many sources are being written.
#pragma once

#include <deque>
#include <memory>
#include <utility>

#include "base/time.hpp"

namespace shardbus::subscription {

struct Lane;

// A round costs a read and two written rows, however many events it has. So under such a load a
// source waits, for kDelayMax at most, and only while the load lasts.
class Pacer {
 public:
  static constexpr Duration kDelayMax = std::chrono::milliseconds(750);

  void on_written(Time now) {
    if (++writes_ < kBusyWrites) return;
    if (now - std::exchange(counted_since_, now) < kPeriod) busy_until_ = now + kPeriod;
    writes_ = 0;
  }
  // False: it need not wait.
  bool delay(const std::shared_ptr<Lane>& lane, Time now) {
    if (now >= busy_until_) return false;
    delayed_.emplace_back(now + kDelayMax, lane);
    return true;
  }
  [[nodiscard]] Time next_deadline() const {
    return delayed_.empty() ? kNever : std::min(busy_until_, delayed_.front().first);
  }
  // Once that has come.
  std::weak_ptr<Lane> take() {
    std::weak_ptr<Lane> lane = std::move(delayed_.front().second);
    delayed_.pop_front();
    return lane;
  }

 private:
  static constexpr Duration kPeriod = std::chrono::milliseconds(100);
  static constexpr std::size_t kBusyWrites = 500;  // in a period

  std::deque<std::pair<Time, std::weak_ptr<Lane>>> delayed_;
  std::size_t writes_ = 0;
  Time counted_since_{}, busy_until_{};
};

}  // namespace shardbus::subscription
