#include "shardbus/context.hpp"

#include <random>
#include <stdexcept>

#include "runtime/entity/entity_messenger.hpp"
#include "runtime/entity/handler_scope.hpp"
#include "runtime/entity/turn_work.hpp"
#include "transport/validate.hpp"
#include "wire/headers.hpp"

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

std::string percent_encoded(std::string_view bytes) {
  constexpr std::string_view kPlain =
      "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz-._~";
  std::string text;
  for (const char byte : bytes) {
    const auto value = static_cast<unsigned char>(byte);
    text += kPlain.find(byte) != std::string_view::npos
                ? std::string{byte}
                : std::string{'%', kPlain[value / 16U], kPlain[value % 16U]};
  }
  return text;
}

std::string random_digits() {
  std::random_device entropy;
  std::string digits;
  for (std::uint32_t bits = 0; digits.size() < 32; bits /= 16) {
    if (digits.size() % 8 == 0) bits = entropy();
    digits += "0123456789abcdef"[bits % 16];
  }
  return digits;
}

// `what`: "timer" or "reminder".
Effect checked_timer(const std::string& what, std::string_view name, milliseconds delay,
                     bool periodic, const Outgoing& message) {
  if (name.size() > kTimerNameBytesMax) {
    throw std::invalid_argument("the " + what + "'s name has " + std::to_string(name.size()) +
                                " bytes; allowed: at most 128");
  }
  const std::string timer = what + " \"" + std::string(name) + "\": ";
  const bool stored = what == "reminder";
  if (delay > (stored ? kLongestReminder : kLongestDelay) || (periodic && delay.count() < 1)) {
    throw std::invalid_argument(timer + "the delay is " + std::to_string(delay.count()) +
                                " ms; allowed: at most " + (stored ? "36500 days" : "a year") +
                                ", and at least 1 ms if periodic");
  }
  const Status valid = transport::explain(transport::fault_of(message), message);
  if (!valid) throw std::invalid_argument(timer + valid.text());
  return {Effect::Kind::set_timer,
          {std::string(name), std::max(delay, {}), periodic ? delay : milliseconds{},
           std::string(message.method), std::string(message.payload)}};
}

}  // namespace

std::chrono::system_clock::time_point Context::now() const {
  const auto* const hosted = dynamic_cast<const runtime::EntityMessenger*>(via_.get());
  return hosted != nullptr ? hosted->node().app_time() : std::chrono::system_clock::now();
}

std::shared_ptr<Messenger> Context::messenger_of_turn() const {
  const runtime::HandlerEnvironment* const running = runtime::HandlerScope::current();
  if (running != nullptr && running->durable != nullptr && running->context.via_ == via_)
    return runtime::TurnWork::of(*running);
  return via_;
}

std::string Context::traceparent() const {
  const runtime::MessageTrace* const trace = environment_of(*this).trace;
  return trace == nullptr ? std::string() : trace->traceparent;
}

std::string Context::tracestate() const {
  const runtime::MessageTrace* const trace = environment_of(*this).trace;
  return trace == nullptr ? std::string() : trace->tracestate;
}

std::optional<CallingEntity> Context::caller() const {
  const wire::Message* const message = environment_of(*this).message;
  auto from = message == nullptr ? std::nullopt
                                 : wire::parse_from(wire::parse_headers(message->headers).from);
  if (!from) return std::nullopt;
  return CallingEntity{std::move(from->type), std::move(from->id)};
}

std::string Context::message_id() const {
  runtime::HandlerEnvironment& environment = environment_of(*this);
  if (environment.message == nullptr) return {};
  const auto operation = wire::parse_headers(environment.message->headers).operation;
  if (!operation && environment.drawn_id.empty()) environment.drawn_id = random_digits();
  return percent_encoded(type_) + '/' + percent_encoded(id_) + '/' +
         percent_encoded(operation.value_or(environment.drawn_id));
}

std::stop_token Context::stop_token() const {
  const std::stop_source& source = environment_of(*this).cancellation;
  if (source.stop_possible()) return source.get_token();
  throw std::logic_error(
      "stop_token() needs a method that is bound with on<M>(name).cancellable()");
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
  if (environment_of(*this).result.changes.erase) {
    throw std::logic_error(
        "emit() after erase() would be lost; to start again, tell the entity a message");
  }
  const detail::StoredScope stored;
  turn.applying = true;
  turn.guard.before_apply(*turn.entity);
  turn.entity->apply_stored_event(event).check();
  turn.applying = false;
  turn.guard.after_apply(*turn.entity);
  if (turn.stores_events) environment_of(*this).result.changes.events.push_back(std::move(event));
}

std::uint64_t Context::revision() const {
  const std::uint64_t stored = turn_of(*this, "revision()").before.revision;
  return stored + environment_of(*this).result.changes.events.size();
}

void Context::snapshot(std::uint64_t trim_to) const {
  runtime::DurableTurn& turn = writing_turn_of(*this, "snapshot()");
  if (!turn.stores_events)
    throw std::logic_error("snapshot() needs Persistence::events in type " + std::string(type_));
  Changes& changes = environment_of(*this).result.changes;
  changes.wants_snapshot = true;
  changes.trim_to = std::max(changes.trim_to, std::min(trim_to, revision()));
  turn.guard.object->baseline.reset();
}

void Context::erase() const {
  writing_turn_of(*this, "erase()");
  environment_of(*this).result.changes.erase = true;
}

}  // namespace shardbus
