#include "core/scheduler/slots.hpp"

namespace shardbus::core {

namespace {

constexpr std::int64_t kAheadCallsMax = 1024;
// Otherwise a method's samples expire while the others take their round trips one by one.
constexpr int kHorizonsPerHalfLife = 12;
// Far away, to leave a slot idle for a round trip costs more than to misjudge a few calls.
constexpr Duration kCautionMax = std::chrono::milliseconds(50);

}  // namespace

std::int64_t TimeEstimate::recent(Time now) const {
  if (now - counted_ < half_life_) return recent_;
  return recent_ >> std::min<std::int64_t>((now - counted_) / half_life_, 32);
}

void TimeEstimate::add(Time now, Duration sample, Duration horizon) {
  half_life_ = std::max(kLeastHalfLife, kHorizonsPerHalfLife * horizon);
  mean_ = mean_ == Duration::zero() ? sample : mean_ + (sample - mean_) / 8;
  recent_ = recent(now) + 1;
  doubted_ = false;
  if (now - counted_ >= half_life_) counted_ = now;
}

Duration TimeEstimate::cost(Time now, Duration horizon) const {
  const std::int64_t calls = std::min(recent(now), kAheadCallsMax);
  const Duration caution = doubted_ ? horizon : std::min(horizon, kCautionMax);
  return std::max(mean_, calls == 0 ? 2 * caution : caution / calls);
}

void Slots::add(Claim& claim) {
  claim.held = true;
  if (claim.extra) ++extras_;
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

Slots::Claim Slots::take_extra() {
  Claim claim{.extra = true};
  add(claim);
  return claim;
}

void Slots::release(Claim& claim) {
  if (!claim.held) return;
  claim.held = false;
  if (claim.extra) --extras_;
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

// It falls at once and rises slowly, since a pause of either process is no distance. Four long
// samples in a row are one.
void Slots::on_round_trip(Duration sample) {
  sample = std::clamp<Duration>(sample, {}, std::chrono::milliseconds(500));
  round_trip_ =
      std::min(sample, std::max(round_trip_ + horizon() / 8, std::ranges::min(last_trips_)));
  last_trips_ = {last_trips_[1], last_trips_[2], sample};
}

}  // namespace shardbus::core
