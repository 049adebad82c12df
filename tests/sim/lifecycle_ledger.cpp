#include "sim/lifecycle_ledger.hpp"

namespace shardbus::sim {

void LifecycleLedger::activated(std::uint32_t entity) {
  ledger_.note(entity, "is activated");
  if (++active_[entity] > 1 && ledger_.keeps_state()) ledger_.fail(entity, "has two activations");
}

void LifecycleLedger::destroyed(std::uint32_t entity) {
  if (--active_[entity] == 0) active_.erase(entity);
}

void LifecycleLedger::passivated(std::uint32_t entity) {
  ledger_.note(entity, "is passivated");
  ledger_.count("passivations");
  ledger_.forget_state(entity);
  for (auto& [name, timer] : timers_) timer.cancelled = timer.cancelled || timer.entity == entity;
}

void LifecycleLedger::used(std::uint32_t entity) {
  if (saved_.erase(entity) > 0 && requested_.contains(entity)) passivated(entity);
}

std::string LifecycleLedger::timer_set(std::uint32_t entity, Duration delay, int ticks) {
  std::string name = "t" + std::to_string(timers_.size());
  // Clocks drift by up to 3%.
  timers_[name] = {entity, clock_.now() + delay * 97 / 100, ticks, ticks > 1};
  ledger_.note(entity, "sets timer " + name);
  return name;
}

bool LifecycleLedger::timer_fired(const std::string& name) {
  Timer& timer = timers_.at(name);
  const std::string what = "got a tick of timer " + name;
  ledger_.note(timer.entity, what);
  ledger_.count("timer_ticks");
  if (clock_.now() < timer.earliest) ledger_.fail(timer.entity, what + " early");
  if (timer.cancelled && ledger_.keeps_state()) ledger_.fail(timer.entity, what + " after its end");
  if (--timer.ticks_left < 0 && !timer.periodic) ledger_.fail(timer.entity, what + " twice");
  return timer.periodic && timer.ticks_left <= 0;
}

std::string LifecycleLedger::unfinished(bool idle_timeout) const {
  if (idle_timeout && !active_.empty()) {
    return ledger_.name(active_.begin()->first) + " is idle, but was not passivated";
  }
  for (const auto& [name, timer] : timers_) {
    if (timer.cancelled || timer.ticks_left <= 0 || !ledger_.keeps_state()) continue;
    if (saved_.contains(timer.entity) && requested_.contains(timer.entity)) continue;
    return "timer " + name + " of " + ledger_.name(timer.entity) + " never fired";
  }
  return {};
}

}  // namespace shardbus::sim
