#include "shardbus/entity.hpp"

#include <array>
#include <charconv>
#include <limits>

#include "runtime/entity/handler_scope.hpp"

namespace shardbus {

std::string_view Context::sender() const {
  thread_local std::array<char, std::numeric_limits<std::uint64_t>::digits10 + 1> text;
  const auto [end, error] = std::to_chars(text.data(), text.data() + text.size(), sender_);
  return {text.data(), static_cast<std::size_t>(end - text.data())};
}

detail::Fit detail::current_fit(bool strict) {
  if (strict) return Fit::strict;
  return runtime::HandlerScope::durable_turn() == nullptr ? Fit::handoff : Fit::stored;
}

bool Entity::save(std::string& state) {
  (void)state;
  const runtime::DurableTurn* const turn = runtime::HandlerScope::durable_turn();
  if (turn != nullptr && !turn->stores_events)
    throw std::logic_error("the type has Persistence::state; override Entity::save and load");
  return false;
}

Status Entity::load(std::string_view state) {
  (void)state;
  if (runtime::HandlerScope::durable_turn() == nullptr) return {};
  return {Errc::invalid_argument,
          "a state is stored, but the entity has no `save` and `load`; if its member `state` is "
          "the whole state, set TypeOptions::strict_state"};
}

Status Entity::apply_stored_event(std::string_view /*event*/) {
  return {Errc::invalid_argument,
          "the entity cannot apply events; give it `using StoredEvent = E;` and `apply(const E&)`"};
}

void Entity::label_emitted_event(EmittedType /*type*/, std::string& /*event*/) {}

Task<> Entity::run_task(Deliveries deliveries) {
  for (Delivery* delivery : deliveries) handle(*delivery);
  co_return;
}

Task<> Entity::run_activation_hook(Context& /*context*/) {
  co_return;
}

Task<> Entity::run_deactivation_hook(Context& /*context*/, StopReason /*reason*/) {
  co_return;
}

}  // namespace shardbus
