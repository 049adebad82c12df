#include "core/entity/entity_state.hpp"

#include <algorithm>
#include <utility>

namespace shardbus::core {

Step EntityState::next(Life life, Facts facts, Time now) const {
  if (life.phase_ == Phase::starting || life.phase_ == Phase::stopping) return Step::wait;
  if (life.phase_ == Phase::active) {
    const bool idles_out = stop_ == Stop::when_idle && facts.idle && !facts.draining &&
                           !(busy() && reason_ == StopReason::moved);
    const bool stops = must_stop() || idles_out || (facts.draining && !facts.has_message);
    if (stops && !busy()) return Step::deactivate;
    return facts.has_message && !idles_out ? Step::invoke : Step::wait;
  }
  if (now < restart_at_) return Step::wait;
  if (facts.has_message) return facts.separate_activation ? Step::activate : Step::invoke;
  return arrived() && !load_failed_ && !facts.draining ? Step::activate : Step::wait;
}

void EntityState::end(Life& life, EntityState* state) {
  invariant(life.phase_ != Phase::inactive, "an activation ends once");
  life.phase_ = Phase::inactive;
  if (state == nullptr) return;
  state->stop_ = Stop::none;
  state->host_ = Host::ready;
}

// A basic worker manages its entities itself, so they stay inactive here.
void EntityState::on_activated(Life& life) {
  invariant(life.phase_ != Phase::stopping, "an entity does not start while it stops");
  if (life.phase_ == Phase::starting) life.phase_ = Phase::active;
  drop_saved();
  fault_.reset();
  object_ = Object::none;
}

void EntityState::on_stopping(Life& life) const {
  invariant(life.phase_ == Phase::active && !busy(), "only an active entity without turns stops");
  life.phase_ = Phase::stopping;
}

void EntityState::on_stop_skipped(Life& life) {
  invariant(life.phase_ == Phase::stopping, "only a stop that has begun is skipped");
  life.phase_ = Phase::active;
}

void EntityState::request_stop(Stop when, StopReason reason) {
  if (when < stop_) return;
  reason_ = when == stop_ ? std::max(reason_, reason) : reason;
  stop_ = when;
}

void EntityState::back_off(Life& life, const LifecycleOptions& options, Time now) {
  if (life.failures_ < UINT8_MAX) ++life.failures_;
  restart_at_ = now + restart_delay(options, life.failures_);
}

void EntityState::on_arrived(Life life, Bytes saved) {
  saved_ = std::move(saved);
  if (life.phase_ == Phase::inactive) object_ = dormant() ? Object::loaded : Object::to_load;
}

bool EntityState::drop_object() {
  if (!dormant()) return false;
  object_ = object_ == Object::loaded ? Object::to_load : Object::none;
  return true;
}

bool EntityState::drop_saved() {
  load_failed_ = has_timers_ = false;
  return std::exchange(saved_, {}) != nullptr;
}

Duration restart_delay(const LifecycleOptions& options, std::uint32_t failures) {
  auto delay = options.restart_backoff;
  for (; failures > 1 && delay < options.restart_backoff_max; --failures) delay *= 2;
  return std::min(delay, options.restart_backoff_max);
}

}  // namespace shardbus::core
