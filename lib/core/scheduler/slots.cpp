#include "core/scheduler/slots.hpp"

namespace shardbus::core {

namespace {

constexpr Duration kRecentHalfLife = std::chrono::milliseconds(128);
constexpr std::int64_t kAheadCallsMax = 1024;

}  // namespace

std::int64_t HandlerTimes::recent(Time now) const {
  if (now - counted_ < kRecentHalfLife) return recent_;
  return recent_ >> std::min<std::int64_t>((now - counted_) / kRecentHalfLife, 32);
}

void HandlerTimes::on_left_slot(Time now, Duration held) {
  average(held_, held);
  recent_ = recent(now) + 1;
  if (now - counted_ >= kRecentHalfLife) counted_ = now;
}

Duration HandlerTimes::cost(Time now, Duration horizon) const {
  const std::int64_t calls = std::min(recent(now), kAheadCallsMax);
  return std::max(held_, calls == 0 ? 2 * horizon : horizon / calls);
}

void Slots::add(Claim& claim) {
  claim.held = true;
  quick_ += claim.cost;
  if (!claim.leads) return;
  ++leaders_;
  if (claim.cost == Duration::zero()) ++slow_;
}

Slots::Claim Slots::take(Duration cost, bool leads) {
  invariant(cost > Duration::zero(), "every call has a cost");
  Claim claim{cost <= horizon() ? cost : Duration::zero(), leads};
  add(claim);
  return claim;
}

void Slots::release(Claim& claim) {
  if (!claim.held) return;
  claim.held = false;
  quick_ -= claim.cost;
  if (claim.leads) {
    invariant(leaders_-- > 0, "a slot is released once");
    if (claim.cost == Duration::zero()) --slow_;
  }
  invariant(quick_ >= Duration::zero() && slow_ <= leaders_, "a claim returns to its own pool");
}

void Slots::promote(Claim& claim) {
  if (!claim.held) return;
  release(claim);
  claim.leads = true;
  add(claim);
}

void Slots::mark_slow(Claim& claim) {
  if (!claim.held) return;
  release(claim);
  claim.cost = {};
  add(claim);
}

// It falls at once and rises slowly, since a pause of either process is no distance.
void Slots::on_round_trip(Duration sample) {
  sample = std::clamp<Duration>(sample, {}, std::chrono::milliseconds(500));
  round_trip_ = std::min(sample, round_trip_ + horizon() / 8);
}

}  // namespace shardbus::core
