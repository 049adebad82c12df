// Decides from the pace of a queue which asks it cannot answer in time.
#pragma once

#include <cstdint>
#include <optional>

#include "base/time.hpp"

namespace shardbus::core {

// For a period in which the queue is never empty. It refuses nothing until that period has lasted
// for an ask's whole timeout, nor while the queue keeps its deadlines.
class QueueMeter {
 public:
  explicit QueueMeter(Time since) : since_(since) {}

  void on_served(Time now);
  // The mean time between items; zero until it is known.
  [[nodiscard]] Duration pace() const;

  struct Ask {
    Duration timeout{};
    Duration service{};  // from leaving the queue to its reply
    double ahead = 0;    // items
  };
  // If the ask is to be refused, the time after which another attempt has a chance.
  std::optional<Duration> refusal(Time now, Ask ask);
  // Whether an ask that it has refused would still be waiting.
  [[nodiscard]] bool is_refusing(Time now) const { return now < refused_until_; }

 private:
  struct Period {
    void note_gap(Duration gap);

    Duration time{}, longest_gap{}, second_gap{};
    std::int64_t gaps = 0;
  };

  Time since_;
  Time last_ = kNever;
  Time refused_until_{};
  Period earlier_, current_;
  Duration worst_{};  // expected time to a reply
};

// For the ask at the head of a queue.
struct HeadOfQueue {
  // It would probably be answered too late, and would take the time of one that can still make it.
  [[nodiscard]] bool should_skip() const {
    return left < service && waited > left && most_left_behind >= left + service;
  }

  Duration waited{}, left{}, service{}, most_left_behind{};
};

// For an ask behind others, which may be tells that are never shed.
struct WithinQueue {
  // The pace may still rise, so this waits for the ask's last moments. `notice`: the time that a
  // later refusal would need to reach the caller.
  [[nodiscard]] bool is_hopeless(Duration notice) const {
    const bool too_far_back = expected_wait > 2 * left;
    const Duration last_moments = waited / (refusing ? 8 : 32);
    return waited > left && left < notice + last_moments && (refusing || too_far_back);
  }

  Duration waited{}, left{}, expected_wait{};
  bool refusing = false;  // the queue turns others away, so it has no time for doubtful cases
};

}  // namespace shardbus::core
