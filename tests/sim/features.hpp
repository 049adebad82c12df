// Which lifecycle features the entities of a seed use.
#pragma once

#include <string_view>

#include "base/model/behaviour.hpp"
#include "base/random.hpp"

namespace shardbus::sim {

inline constexpr std::string_view kAdd = "add";    // never waits
inline constexpr std::string_view kWait = "wait";  // may sleep and await another entity
inline constexpr std::string_view kBulk = "bulk";  // a batch handler; may sleep
inline constexpr std::string_view kTimerTick = "tick";

struct Features {
  bool waits = false;
  bool cycles = false;  // handlers may await any entity, not only those with a higher number
  bool passivation = false;
  bool timers = false;
  bool large_states = false;
  Behaviour behaviour;

  // What a node's entity adds to its saved state: a few parts, or more than a frame.
  [[nodiscard]] std::size_t state_bytes(std::uint32_t entity) const {
    if (!large_states || entity % 5 != 1) return 0;
    return entity < 10 ? 1'200'000 : 300'000;
  }

  // If not, protocol 1.0 workers can host the entities.
  [[nodiscard]] bool any() const { return waits || passivation || timers || behaviour.hooks; }
};

Features draw_features(Random& random);

}  // namespace shardbus::sim
