// One queue of everything that will happen, ordered by (time, sequence).
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "base/time.hpp"

namespace shardbus::sim {

class Events {
 public:
  void at(Time when, std::function<void()> what) {
    queue_.push_back(Entry{std::max(when, now_), next_++, std::move(what)});
    std::push_heap(queue_.begin(), queue_.end());
  }
  void after(Duration delay, std::function<void()> what) { at(now_ + delay, std::move(what)); }
  // Runs the next one if it is due by `until`; otherwise moves the time there.
  bool run_next(Time until) {
    if (queue_.empty() || queue_.front().when > until) {
      now_ = std::max(now_, until);
      return false;
    }
    std::pop_heap(queue_.begin(), queue_.end());
    const Entry entry = std::move(queue_.back());
    queue_.pop_back();
    now_ = entry.when;
    ++ran_;
    entry.what();
    return true;
  }
  [[nodiscard]] Time now() const { return now_; }
  [[nodiscard]] std::uint64_t count() const { return ran_; }

 private:
  struct Entry {
    Time when;
    std::uint64_t sequence = 0;
    std::function<void()> what;
    bool operator<(const Entry& other) const {
      return std::pair(when, sequence) > std::pair(other.when, other.sequence);
    }
  };
  std::vector<Entry> queue_;  // a heap; std::priority_queue would copy each entry out
  Time now_ = Time{} + std::chrono::seconds(1);
  std::uint64_t next_ = 0;
  std::uint64_t ran_ = 0;
};

}  // namespace shardbus::sim
