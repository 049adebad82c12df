// What an entity with nothing stored has done before its first write.
#pragma once

#include <utility>

#include "base/model/changes.hpp"

namespace shardbus::runtime {

// It is committed with that write, and otherwise ends with the activation. So a read or a rejected
// call creates nothing, and does not bring an erased entity back.
struct Draft {
  // Takes the state, events and view. It must not have any yet.
  void take_entity(Changes& from) {
    changes.version = from.version;
    changes.has_view = from.has_view;
    changes.state = std::exchange(from.state, std::nullopt);
    changes.initial = std::move(from.initial);
    changes.events = std::exchange(from.events, {});
    changes.view = std::exchange(from.view, std::nullopt);
  }

  // The entity as its object knows it.
  [[nodiscard]] Recovery over(const Recovery& stored, bool stores_events) const {
    const std::size_t states = changes.state && !stores_events ? 1 : 0;
    const std::uint64_t revision = stored.revision + changes.events.size() + states;
    return {revision,
            changes.state ? store::State{revision, changes.version, *changes.state} : stored.state};
  }

  Changes changes;
  std::vector<Effect> timers;
};

}  // namespace shardbus::runtime
