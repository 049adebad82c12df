// What all parts of a control plane share: configuration, time and counters. It names no part.
#pragma once

#include <utility>

#include "base/marks.hpp"
#include "base/model/keys.hpp"
#include "runtime/control/control_config.hpp"
#include "runtime/control/control_status.hpp"

namespace shardbus::control {

// The cores compare whole sets: that is for changes, not for each digest. Whoever changes an input
// sets a flag; the one part that derives something from it clears it.
struct Stale {
  bool unheard = true;   // Liveness
  bool election = true;  // Leadership
  bool downing = true;   // Resolver
  bool types = true;     // KnownTypes

  // Something changed about who is a member, is heard or leaves.
  void look_again() { unheard = election = downing = true; }
};

struct ControlContext {
  ControlContext(Time start, ControlConfig made_with)
      : config(std::move(made_with)), self(config.self.key), now(start) {}

  const ControlConfig config;
  const NodeKey self;
  Time now;  // of the last input
  Stale stale;
  IgnoredInputs ignored;
  Marks rare;
};

}  // namespace shardbus::control
