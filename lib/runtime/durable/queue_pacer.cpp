#include "runtime/durable/queue_pacer.hpp"

namespace shardbus::runtime {
namespace {

constexpr std::int32_t kBusyCommit = 32;
constexpr Duration kDelayPerMessage = milliseconds(4);
constexpr Duration kBusyGap = milliseconds(150);
constexpr std::size_t kWorthwhileRound = 32;

}  // namespace

void QueuePacer::on_stored(Time now) {
  if (std::exchange(last_commit_, now) != now)
    per_commit_ = (7 * per_commit_ + std::exchange(in_last_commit_, 0)) / 8;
  if (++in_last_commit_ != kBusyCommit) return;
  if (busy_until_ <= now) busy_since_ = now;
  busy_until_ = now + kBusyGap;
}

bool QueuePacer::delay(const Lane& lane, Duration age, Time now) {
  if (busy_until_ <= now || lane->messages.size() >= kWorthwhileRound) return false;
  const Duration busy_for = busy_until_ - kBusyGap - busy_since_;
  const Duration wait = std::min({busy_for, per_commit_ * kDelayPerMessage, kDelayMax}) -
                        std::max(age, Duration::zero());
  if (wait <= Duration::zero()) return false;
  lane->delayed = delayed_.emplace(now + wait, lane);
  return true;
}

void QueuePacer::on_grown(const Lane& lane) {
  if (!lane->delayed || lane->messages.size() < kWorthwhileRound) return;
  delayed_.erase(*std::exchange(lane->delayed, std::nullopt));
  lane->queued = false;
}

QueuePacer::Lane QueuePacer::take() {
  Lane lane = delayed_.extract(delayed_.begin()).mapped().lock();
  if (lane != nullptr) lane->delayed.reset();
  return lane;
}

}  // namespace shardbus::runtime
