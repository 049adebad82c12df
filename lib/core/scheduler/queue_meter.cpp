#include "core/scheduler/queue_meter.hpp"

#include <algorithm>
#include <utility>

namespace shardbus::core {

void QueueMeter::on_served(Time now) {
  const Time before = std::exchange(last_, now);
  if (before == kNever) return;
  const Duration gap = std::max(now - before, Duration{});
  current_ = {current_.time + gap, std::max(current_.longest_gap, gap), current_.gaps + 1};
  if (current_.gaps >= 32 && current_.time >= std::chrono::seconds(1))
    earlier_ = std::exchange(current_, {});
}

// The longest gap is left out, because one outage says nothing about the pace after it.
Duration QueueMeter::pace() const {
  const std::int64_t gaps = earlier_.gaps + current_.gaps - 1;
  if (gaps < 1) return {};
  const Duration longest = std::max(earlier_.longest_gap, current_.longest_gap);
  return (earlier_.time + current_.time - longest) / gaps;
}

std::optional<Duration> QueueMeter::refusal(Time now, Ask ask) {
  if (now - since_ < ask.timeout) return std::nullopt;
  using Seconds = std::chrono::duration<double>;
  const auto wait = std::chrono::duration_cast<Duration>(
      std::min<Seconds>(pace() * ask.ahead, std::chrono::hours(48)));
  worst_ = std::max(worst_, wait + ask.service);
  if (worst_ < ask.timeout || wait <= ask.timeout / 2) return std::nullopt;
  return std::clamp(wait - ask.timeout / 2, ask.timeout / 10, ask.timeout);
}

}  // namespace shardbus::core
