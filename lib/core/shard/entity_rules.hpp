// Decides what an entity does next. A turn is one activation, invocation or deactivation.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>

#include "base/time.hpp"
#include "shardbus/lifecycle.hpp"

namespace shardbus::core {

// An active entity is idle, running or suspended, according to its turns.
enum class Phase : std::uint8_t { inactive, starting, active, stopping };

// The turns of one entity that are in progress.
class TurnLoad {
 public:
  void add(MethodAccess access) { ++counts_[static_cast<std::size_t>(access)]; }
  void remove(MethodAccess access) { --counts_[static_cast<std::size_t>(access)]; }

  [[nodiscard]] bool admits(MethodAccess access) const {
    if (access == MethodAccess::reentrant) return true;
    if (count(MethodAccess::exclusive) > 0) return false;
    return access == MethodAccess::read_only || count(MethodAccess::read_only) == 0;
  }

 private:
  [[nodiscard]] std::uint32_t count(MethodAccess access) const {
    return counts_[static_cast<std::size_t>(access)];
  }

  std::array<std::uint32_t, 3> counts_{};
};

struct EntityFacts {
  Phase phase = Phase::inactive;
  bool busy = false;         // has turns in progress
  bool has_message = false;  // one that those turns admit
  bool must_stop = false;
  bool draining = false;  // its shard is leaving its host
  bool backing_off = false;
  bool restorable = false;           // has a saved state that has not failed to load
  bool separate_activation = false;  // the first invocation cannot activate it
};

enum class Step : std::uint8_t { wait, activate, invoke, deactivate };

constexpr Step next_step(const EntityFacts& entity) {
  if (entity.phase == Phase::starting || entity.phase == Phase::stopping) return Step::wait;
  if (entity.phase == Phase::active) {
    const bool stops = entity.must_stop || (entity.draining && !entity.has_message);
    if (stops && !entity.busy) return Step::deactivate;
    return entity.has_message ? Step::invoke : Step::wait;
  }
  if (entity.backing_off) return Step::wait;
  if (entity.has_message) return entity.separate_activation ? Step::activate : Step::invoke;
  return entity.restorable && !entity.draining ? Step::activate : Step::wait;
}

// `failures`: consecutive ones, including this one.
constexpr Duration restart_delay(const LifecycleOptions& options, std::uint32_t failures) {
  auto delay = options.restart_backoff;
  for (; failures > 1 && delay < options.restart_backoff_max; --failures) delay *= 2;
  return std::min(delay, options.restart_backoff_max);
}

}  // namespace shardbus::core
