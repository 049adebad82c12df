// What the state of a durable entity of this process was when its last allowed change ended.
#pragma once

#include <optional>
#include <string>

#include "runtime/entity/saved_bytes.hpp"
#include "shardbus/entity.hpp"

namespace shardbus::runtime {

// Nothing that the entity's `save` throws gets further. Threads: that of the entity's handlers.
class StateBaseline {
 public:
  // `tracked` uses the change tracking of a state with Maps. It cannot name a field, and it is only
  // for an entity with events, whose commits do not need that tracking.
  enum class Method : bool { bytes, tracked };

  // Nothing: the entity does not show its state.
  static std::optional<StateBaseline> of(Entity& entity, Method method);

  // Whether the whole state is known to be the same.
  [[nodiscard]] bool proves_untouched(Entity& entity) const;
  // A field that is known to differ.
  [[nodiscard]] std::optional<std::string> changed_field(
      Entity& entity, ArrayOrder order = ArrayOrder::counts) const;

 private:
  std::optional<std::string> bytes_;  // unless it is tracked
  bool whole_ = true;
};

}  // namespace shardbus::runtime
