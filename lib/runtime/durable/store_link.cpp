#include "runtime/durable/store_link.hpp"

#include <algorithm>

namespace shardbus::runtime {

void StoreLink::on_success() {
  if (failure_.empty()) return;
  failure_.clear();
  const Duration outage = context_.now - std::exchange(failing_since_, kNever);
  context_.listener->log(LogLevel::info, "store.recovered",
                         "after_ms=" + std::to_string(outage / milliseconds(1)));
}

void StoreLink::on_failure(const Status& error) {
  if (failure_.empty()) {
    failing_since_ = context_.now;
    context_.listener->log(LogLevel::error, "store.failed", "error=" + error.message());
  }
  failure_ = error.text().empty() ? error.message() : error.text();
}

// The offset moves only as far as it must, so a slow call does not disturb a good estimate.
void StoreLink::observe_clock(Time sent, std::int64_t now_ms) {
  const Duration lowest = milliseconds(now_ms) - context_.config.clock().time_since_epoch();
  const Duration highest = milliseconds(now_ms + 1) - sent.time_since_epoch();
  offset_ = std::max(lowest, std::min(offset_, highest));
}

}  // namespace shardbus::runtime
