// When a subscription's first host attached, by the clocks that stamp the events.
#pragma once

#include "runtime/subscriptions/parts.hpp"

namespace shardbus::subscription {

// Other nodes write events without marks until they have read the list, and only their times tell
// those from earlier ones. So this errs early: an event too many is better than one that is lost.
class StartTime {
 public:
  // The host has attached just now.
  explicit StartTime(const Parts& parts) : parts_(&parts), attached_(parts.context.app_now()) {}

  // Asks each database for its time. Further calls do nothing.
  void read_clocks();
  // Repeats the calls that have failed, once `retry_at` has come.
  void retry();
  [[nodiscard]] Time retry_at() const;
  // Gives the databases their whole time again, after an outage that kept the start from being
  // stored.
  void restart_wait();
  // From then on, each database has answered or counts as silent.
  [[nodiscard]] Time known_at() const;
  // By the clock that is furthest behind. The first database has shown `now_ms` since `sent`.
  [[nodiscard]] std::int64_t earliest_ms(Time sent, std::int64_t now_ms) const;

 private:
  struct Readings {
    std::map<std::uint32_t, std::int64_t> attached_ms{};  // by database
    std::size_t missing = 0;
    std::vector<std::uint32_t> failed{};
    Time retry_at = kNever, silent_at{};
  };

  void read_clock(std::uint32_t database);

  const Parts* parts_;
  Time attached_;
  std::shared_ptr<Readings> readings_;  // calls may outlast the declaration
};

}  // namespace shardbus::subscription
