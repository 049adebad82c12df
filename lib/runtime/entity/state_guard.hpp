// Finds the changes to a durable entity of this process that no commit would store.
#pragma once

#include <atomic>
#include <memory>

#include "runtime/entity/state_baseline.hpp"

namespace shardbus::runtime {

// How closely a turn is watched. Each level includes those before it.
enum class Scrutiny : std::uint8_t {
  none,
  baseline,  // a refusal can prove that it changed nothing
  report,    // a change in a read-only handler or outside `apply` is named
  fail,      // and fails the handler
};

// What the turns of one object share. The atomics are for any thread, the rest for its handlers.
struct GuardedObject {
  std::atomic<std::uint32_t> callbacks{0};  // of its asks, that have yet to end
  std::atomic<bool> disturbed{false};       // one has run since the state was last examined
  bool keeps_ports = false;                 // which a needless rebuild would fail
  // Until its first events, if a recovery might begin with another state.
  std::shared_ptr<const std::string> initial_state;
  std::optional<StateBaseline> baseline;
  std::unique_ptr<std::string> last_method;  // only under Scrutiny::fail
};

// For one turn. It packs no state unless the turn is watched or the object has callbacks.
// `before_apply` and `on_handled` throw std::runtime_error if the turn has to fail.
class StateGuard {
 public:
  // False: a callback has changed a state that is built from events, so no handler may see it.
  bool begin(Entity& entity, std::string_view method);
  void before_apply(Entity& entity);
  void after_apply(Entity& entity);
  void on_handled(Entity& entity);
  // For a turn that failed or refused: whether a state that is built from events is as it was.
  [[nodiscard]] bool proves_untouched(Entity& entity) const;
  // Throws std::runtime_error unless the recovered `entity` equals the object that it replaces.
  static void compare_with_live(Entity& entity, const GuardedObject& live);

  std::shared_ptr<GuardedObject> object;
  Scrutiny scrutiny = Scrutiny::none;
  bool stores_events = false;
  bool read_only = false;
  std::string finding;  // the first change that is not stored, as an error text

 private:
  [[nodiscard]] bool has_callbacks() const { return object->callbacks > 0 || object->disturbed; }
  void take_baseline(Entity& entity) const;
  void examine(Entity& entity);

  std::string_view method_;
  std::uint32_t applied_ = 0;
};

}  // namespace shardbus::runtime
