// Ends the sparing of events that have waited too long for their receiver.
#pragma once

#include "runtime/subscriptions/parts.hpp"

namespace shardbus::subscription {

// Every hour, the sources whose marks are older than Mark::kSparedFor trim what those have held
// back. Nothing else applies that limit. The first scan comes after an hour, so that receivers can
// catch up with a store that has been offline.
class OverdueScan : public std::enable_shared_from_this<OverdueScan> {
 public:
  OverdueScan(const Parts& parts, Subscription subscription)
      : parts_(parts), subscription_(std::move(subscription)) {}

  // A restored registry may give its number to another subscription.
  [[nodiscard]] bool is_for(const Subscription& other) const {
    return other.receiver == subscription_.receiver && other.source == subscription_.source;
  }
  void step();
  [[nodiscard]] Time next_deadline() const;
  [[nodiscard]] bool is_busy() const { return open_ > 0 || next_deadline() <= parts_.context.now; }

 private:
  static constexpr Duration kPeriod = std::chrono::hours(1);

  void on_page(const Result<std::vector<BacklogRow>>& rows);
  void trim(const std::string& id);

  const Parts& parts_;
  const Subscription subscription_;
  std::optional<BacklogQuery> query_;  // for the next page
  std::size_t open_ = 0;
  Time next_ = parts_.context.app_now() + kPeriod;
};

}  // namespace shardbus::subscription
