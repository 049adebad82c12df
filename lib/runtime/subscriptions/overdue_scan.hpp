// Ends the sparing of events that have waited too long for a receiver that is absent or paused.
#pragma once

#include "runtime/subscriptions/parts.hpp"

namespace shardbus::subscription {

// A write or a delivery applies Mark::kSparedFor by itself, but an idle or erased source has
// neither. So every hour, this has the sources with older marks trim what those have held back.
class OverdueScan : public std::enable_shared_from_this<OverdueScan> {
 public:
  OverdueScan(const Parts& parts, Subscription subscription)
      : parts_(parts), subscription_(std::move(subscription)) {}

  void step();
  [[nodiscard]] Time next_deadline() const;
  [[nodiscard]] bool is_busy() const { return open_ > 0 || next_deadline() <= parts_.context.now; }

 private:
  void on_page(const Result<std::vector<BacklogRow>>& rows);
  void trim(const std::string& id);

  const Parts& parts_;
  const Subscription subscription_;
  std::optional<BacklogQuery> query_;  // for the next page
  std::size_t open_ = 0;
  Time next_{};  // by the application's clock
};

}  // namespace shardbus::subscription
