#include "shardbus/context.hpp"

#include <stdexcept>

#include "runtime/entity/handler_scope.hpp"
#include "transport/validate.hpp"

namespace shardbus {

namespace {

runtime::HandlerEnvironment& environment_of(const Context& context) {
  runtime::HandlerEnvironment* const running = runtime::HandlerScope::current();
  if (running == nullptr || running->context.id() != context.id() ||
      running->context.type() != context.type()) {
    throw std::logic_error(
        "this call needs a running constructor, handler or hook of the entity; from elsewhere, "
        "send it a message");
  }
  return *running;
}

runtime::DurableTurn& turn_of(const Context& context, const std::string& call) {
  runtime::DurableTurn* const turn = environment_of(context).durable;
  if (turn != nullptr) return *turn;
  throw std::logic_error(call + " needs a durable entity; set TypeOptions::persistence of type " +
                         std::string(context.type()));
}

runtime::DurableTurn& writing_turn_of(const Context& context, const std::string& call) {
  runtime::DurableTurn& turn = turn_of(context, call);
  if (turn.entity != nullptr && !turn.read_only && !turn.applying) return turn;
  throw std::logic_error(
      call + " is not allowed in a constructor, `load`, `apply` or a read-only handler");
}

void change_reminder(const Context& context, Effect change) {
  runtime::DurableTurn& turn = turn_of(context, "a reminder");
  if (!turn.replaying)
    environment_of(context).result.changes.reminders.push_back(std::move(change));
}

// `what`: "timer" or "reminder".
Effect checked_timer(const std::string& what, std::string_view name, milliseconds delay,
                     bool periodic, const Outgoing& message) {
  if (name.size() > kTimerNameBytesMax) {
    throw std::invalid_argument("the " + what + "'s name has " + std::to_string(name.size()) +
                                " bytes; allowed: at most 128");
  }
  const std::string timer = what + " \"" + std::string(name) + "\": ";
  if (delay > kLongestDelay || (periodic && delay.count() < 1)) {
    throw std::invalid_argument(timer + "the delay is " + std::to_string(delay.count()) +
                                " ms; allowed: at most a year, and at least 1 ms if periodic");
  }
  const Status valid = transport::explain(transport::fault_of(message), message);
  if (!valid) throw std::invalid_argument(timer + valid.text());
  return {Effect::Kind::set_timer,
          {std::string(name), std::max(delay, {}), periodic ? delay : milliseconds{},
           std::string(message.method), std::string(message.payload)}};
}

}  // namespace

std::string Context::traceparent() const {
  const runtime::MessageTrace* const trace = environment_of(*this).trace;
  return trace == nullptr ? std::string() : trace->traceparent;
}

std::string Context::tracestate() const {
  const runtime::MessageTrace* const trace = environment_of(*this).trace;
  return trace == nullptr ? std::string() : trace->tracestate;
}

void Context::passivate() const {
  environment_of(*this).result.effects.push_back({Effect::Kind::passivate});
}

void Context::cancel_timer(std::string_view name) const {
  environment_of(*this).result.effects.push_back({Effect::Kind::cancel_timer, {std::string(name)}});
}

void Context::add_timer(std::string_view name, milliseconds delay, bool periodic,
                        std::string_view method, std::string_view payload) const {
  Effect timer = checked_timer("timer", name, delay, periodic, {type_, id_, method, payload});
  environment_of(*this).result.effects.push_back(std::move(timer));
}

void Context::add_reminder(std::string_view name, milliseconds delay, bool periodic,
                           std::string_view method, std::string_view payload) const {
  change_reminder(*this,
                  checked_timer("reminder", name, delay, periodic, {type_, id_, method, payload}));
}

void Context::cancel_reminder(std::string_view name) const {
  change_reminder(*this, {Effect::Kind::cancel_timer, {std::string(name)}});
}

void Context::emit_typed(EmittedType type, std::string event) const {
  writing_turn_of(*this, "emit()").entity->label_emitted_event(type, event);
  emit_bytes(std::move(event));
}

// It is applied from its bytes, so that a replay gives the same state.
void Context::emit_bytes(std::string event) const {
  runtime::DurableTurn& turn = writing_turn_of(*this, "emit()");
  const detail::StoredScope stored;
  turn.applying = true;
  turn.entity->apply_stored_event(event).check();
  turn.applying = false;
  if (turn.stores_events) environment_of(*this).result.changes.events.push_back(std::move(event));
}

std::uint64_t Context::revision() const {
  const runtime::DurableTurn& turn = turn_of(*this, "revision()");
  return turn.before.revision + environment_of(*this).result.changes.events.size();
}

void Context::erase() const {
  writing_turn_of(*this, "erase()");
  environment_of(*this).result.changes.erase = true;
}

}  // namespace shardbus
