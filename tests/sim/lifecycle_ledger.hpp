// Invariants of activations and timers:
// - a timer never fires early, nor more often than it was set to;
// - with an idle timeout, every entity is passivated once the messages stop;
// - where no host fails (`keeps_state`), an entity has one activation at a time, and a timer fires
//   if and only if it was neither cancelled nor passivated with its entity.
#pragma once

#include <map>
#include <set>
#include <string>

#include "sim/events.hpp"
#include "sim/ledger.hpp"

namespace shardbus::sim {

class LifecycleLedger {
 public:
  LifecycleLedger(Ledger& ledger, const Events& clock) : ledger_(ledger), clock_(clock) {}

  void activated(std::uint32_t entity);
  void destroyed(std::uint32_t entity);
  void passivated(std::uint32_t entity);
  // `$passivate` can discard a saved state without running any entity code. That shows only when
  // the next activation is used without having loaded it.
  void passivation_requested(std::uint32_t entity) { requested_.insert(entity); }
  void saved(std::uint32_t entity) { saved_.insert(entity); }
  void loaded(std::uint32_t entity) { saved_.erase(entity); }
  void used(std::uint32_t entity);

  // Returns the timer's name.
  std::string timer_set(std::uint32_t entity, Duration delay, int ticks);
  // True: it is periodic and has had its ticks, so the entity has to cancel it.
  bool timer_fired(const std::string& name);
  void timer_cancelled(const std::string& name) { timers_.at(name).cancelled = true; }

  // What is still outstanding; empty if nothing is.
  [[nodiscard]] std::string unfinished(bool idle_timeout) const;

 private:
  struct Timer {
    std::uint32_t entity = 0;
    Time earliest{};
    int ticks_left = 0;
    bool periodic = false;
    bool cancelled = false;
  };

  Ledger& ledger_;
  const Events& clock_;
  std::map<std::uint32_t, int> active_;
  std::set<std::uint32_t> requested_;
  std::set<std::uint32_t> saved_;
  std::map<std::string, Timer> timers_;
};

}  // namespace shardbus::sim
