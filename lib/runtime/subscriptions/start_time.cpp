#include "runtime/subscriptions/start_time.hpp"

#include <set>

namespace shardbus::subscription {

void StartTime::read_clocks() {
  if (readings_ != nullptr) return;
  readings_ = std::make_shared<Readings>();
  restart_wait();
  std::set<std::uint32_t> databases{0};
  for (const DatabaseServer& one : parts_->servers()) databases.insert(one.number);
  readings_->missing = databases.size();
  for (const std::uint32_t database : databases) read_clock(database);
}

void StartTime::retry() {
  if (retry_at() > parts_->context.now) return;
  readings_->retry_at = kNever;
  for (const std::uint32_t database : std::exchange(readings_->failed, {})) read_clock(database);
}

Time StartTime::retry_at() const {
  return readings_ != nullptr && readings_->retry_at < readings_->silent_at ? readings_->retry_at
                                                                            : kNever;
}

void StartTime::restart_wait() {
  if (readings_ != nullptr) readings_->silent_at = parts_->context.now + parts_->link.patience();
}

// A renewal of no leases only gives the time, and does not wait behind commits.
void StartTime::read_clock(std::uint32_t database) {
  runtime::StoreLink& link = parts_->link;
  auto answered = [&link, &context = parts_->context, database, readings = readings_,
                   attached = attached_, sent = parts_->context.app_now()](const auto& result) {
    if (result) {
      --readings->missing;
      readings->attached_ms[database] = link.past_time(database, attached, sent, result->now_ms);
      return;
    }
    readings->failed.push_back(database);
    readings->retry_at =
        std::min(readings->retry_at, context.now + runtime::StoreLink::kRetryDelay);
  };
  link.database(database)->renew(parts_->context.config.store.lease_time, {},
                                 link.completions()->into_pass(std::move(answered)));
}

Time StartTime::known_at() const {
  return readings_ != nullptr && readings_->missing > 0 ? readings_->silent_at : Time();
}

// A slow answer alone would put it far too early, so the first reading stands unless the clock has
// been set back since.
std::int64_t StartTime::earliest_ms(Time sent, std::int64_t now_ms) const {
  const Time received = parts_->context.app_time(parts_->context.exact_time());
  const std::int64_t lowest =
      now_ms - std::chrono::ceil<milliseconds>(received - attached_).count();
  const std::int64_t highest = now_ms - (sent - attached_) / milliseconds(1);
  if (readings_ == nullptr) return lowest;
  const auto first = readings_->attached_ms.find(0);
  const bool stands = first != readings_->attached_ms.end() && first->second <= highest;
  std::int64_t earliest = stands ? first->second : lowest;
  for (const auto& [database, time_ms] : readings_->attached_ms)
    earliest = std::min(earliest, time_ms);
  return earliest;
}

}  // namespace shardbus::subscription
