// How busy the threads of a lane are.
#pragma once

#include <chrono>
#include <mutex>

namespace shardbus::store {

// It includes calls that are still running, so a stuck one shows. Threads: safe from any.
class LaneMeter {
 public:
  void on_started() { add_running(1); }
  void on_ended() { add_running(-1); }
  [[nodiscard]] double busy_seconds() const {
    const std::lock_guard lock(mutex_);
    return until(Clock::now());
  }

 private:
  using Clock = std::chrono::steady_clock;

  void add_running(int calls) {
    const std::lock_guard lock(mutex_);
    const Clock::time_point now = Clock::now();
    seconds_ = until(now);
    since_ = now;
    running_ += calls;
  }
  [[nodiscard]] double until(Clock::time_point now) const {
    return seconds_ + running_ * std::chrono::duration<double>(now - since_).count();
  }

  mutable std::mutex mutex_;
  double seconds_ = 0;
  Clock::time_point since_{};
  int running_ = 0;
};

}  // namespace shardbus::store
