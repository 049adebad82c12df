#include "runtime/entity/state_guard.hpp"

#include <stdexcept>

namespace shardbus::runtime {

void StateGuard::take_baseline(Entity& entity) const {
  using Method = StateBaseline::Method;
  object->baseline =
      StateBaseline::of(entity, scrutiny >= Scrutiny::report ? Method::bytes : Method::tracked);
}

bool StateGuard::begin(Entity& entity, std::string_view method) {
  method_ = method;
  const std::optional<StateBaseline>& baseline = object->baseline;
  if (stores_events && object->disturbed && object->disturbed.exchange(false) && baseline) {
    if (const auto field = baseline->changed_field(entity)) {
      finding = "a callback changed " + *field + ", which was undone; tell the entity instead";
      return false;
    }
  }
  if (stores_events && object->keeps_ports) scrutiny = std::max(scrutiny, Scrutiny::baseline);
  if (scrutiny == Scrutiny::fail) object->last_method = std::make_unique<std::string>(method);
  if (scrutiny >= Scrutiny::report || (scrutiny == Scrutiny::baseline && !baseline))
    take_baseline(entity);
  return true;
}

void StateGuard::examine(Entity& entity) {
  const bool disturbed = object->disturbed;
  // Under Persistence::state, what a callback changes is saved with this turn.
  if (!object->baseline || (disturbed ? !stores_events : scrutiny < Scrutiny::report)) return;
  const auto field = object->baseline->changed_field(entity);
  if (!field) return;
  object->baseline.reset();
  const std::string method(method_);
  if (disturbed) {
    finding = "a callback changed " + *field + " outside `apply`; tell the entity instead";
  } else if (read_only) {
    finding = "the read-only method " + method + " changed " + *field +
              "; make its handler const, or remove read_only()";
  } else {
    finding = "the method " + method + " changed " + *field +
              " outside `apply`, so a recovery would lose that; emit an event instead";
  }
  if (disturbed || scrutiny == Scrutiny::fail) throw std::runtime_error(finding);
}

void StateGuard::before_apply(Entity& entity) {
  examine(entity);
  object->baseline.reset();
}

void StateGuard::after_apply(Entity& entity) {
  constexpr std::uint32_t kWatchedEvents = 64;  // or a long import would take quadratic time
  if (stores_events && (scrutiny >= Scrutiny::report || has_callbacks()) &&
      ++applied_ <= kWatchedEvents)
    take_baseline(entity);
}

void StateGuard::on_handled(Entity& entity) {
  examine(entity);
  if (!stores_events) return object->baseline.reset();
  if (!object->baseline && (scrutiny == Scrutiny::fail || has_callbacks())) take_baseline(entity);
}

bool StateGuard::proves_untouched(Entity& entity) const {
  return finding.empty() && object->baseline && object->baseline->proves_untouched(entity);
}

void StateGuard::compare_with_live(Entity& entity, const GuardedObject& live) {
  if (!live.baseline || !live.last_method) return;
  // An unordered container may come back in another order.
  const auto field = live.baseline->changed_field(entity, ArrayOrder::ignored);
  if (!field) return;
  throw std::runtime_error("after the method " + *live.last_method + ", " + *field +
                           " recovers with another value; `apply` and `load` may use only their "
                           "argument and the state");
}

}  // namespace shardbus::runtime
