#include "shardbus/context.hpp"

#include <stdexcept>

#include "runtime/entity/handler_scope.hpp"
#include "transport/validate.hpp"

namespace shardbus {

namespace {

void request(const Context& context, Effect effect) {
  runtime::HandlerEnvironment* const running = runtime::HandlerScope::current();
  if (running == nullptr || running->context.id() != context.id() ||
      running->context.type() != context.type()) {
    throw std::logic_error(
        "timers and passivate() need a running constructor, handler or hook of the entity; from "
        "elsewhere, send it a message");
  }
  running->effects.push_back(std::move(effect));
}

}  // namespace

void Context::passivate() const {
  request(*this, {Effect::Kind::passivate});
}

void Context::cancel_timer(std::string_view name) const {
  request(*this, {Effect::Kind::cancel_timer, {std::string(name)}});
}

void Context::add_timer(std::string_view name, milliseconds delay, bool periodic,
                        std::string_view method, std::string_view payload) const {
  if (name.size() > kTimerNameBytesMax) {
    throw std::invalid_argument("the timer's name has " + std::to_string(name.size()) +
                                " bytes; allowed: at most 128");
  }
  const std::string timer = "timer \"" + std::string(name) + "\": ";
  if (delay > kLongestDelay || (periodic && delay.count() < 1)) {
    throw std::invalid_argument(timer + "the delay is " + std::to_string(delay.count()) +
                                " ms; allowed: at most a year, and at least 1 ms if periodic");
  }
  const Outgoing message{type_, id_, method, payload};
  const Status valid = transport::explain(transport::fault_of(message), message);
  if (!valid) throw std::invalid_argument(timer + valid.text());
  request(*this, {Effect::Kind::set_timer,
                  {std::string(name), std::max(delay, {}), periodic ? delay : milliseconds{},
                   std::string(method), std::string(payload)}});
}

}  // namespace shardbus
