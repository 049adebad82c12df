#include "core/scheduler/queue_meter.hpp"

#include <algorithm>
#include <utility>

namespace shardbus::core {

void QueueMeter::Period::note_gap(Duration gap) {
  second_gap = std::clamp(gap, second_gap, longest_gap);
  longest_gap = std::max(longest_gap, gap);
}

void QueueMeter::on_served(Time now) {
  const Time before = std::exchange(last_, now);
  if (before == kNever) return;
  const Duration gap = std::max(now - before, Duration{});
  current_.time += gap;
  current_.note_gap(gap);
  if (++current_.gaps >= 32 && current_.time >= std::chrono::seconds(2))
    earlier_ = std::exchange(current_, {});
}

// The longest gap counts as the second longest, because one outage says nothing about the pace.
Duration QueueMeter::pace() const {
  const std::int64_t gaps = earlier_.gaps + current_.gaps;
  if (gaps < 2) return {};
  Period both = earlier_;
  both.note_gap(current_.longest_gap);
  both.note_gap(current_.second_gap);
  return (earlier_.time + current_.time - both.longest_gap + both.second_gap) / gaps;
}

std::optional<Duration> QueueMeter::refusal(Time now, Ask ask) {
  if (now - since_ < ask.timeout) return std::nullopt;
  using Seconds = std::chrono::duration<double>;
  const auto wait = std::chrono::duration_cast<Duration>(
      std::min<Seconds>(pace() * ask.ahead, std::chrono::hours(48)));
  worst_ = std::max(worst_, wait + ask.service);
  const Duration allowed = std::clamp(ask.timeout - ask.service, ask.timeout / 10, ask.timeout / 2);
  if (worst_ < ask.timeout || wait <= allowed) return std::nullopt;
  refused_until_ = std::max(refused_until_, now + ask.timeout);
  return std::clamp(wait - allowed, ask.timeout / 10, ask.timeout);
}

}  // namespace shardbus::core
