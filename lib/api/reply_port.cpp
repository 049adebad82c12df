#include "shardbus/reply_port.hpp"

#include "runtime/entity/entity_messenger.hpp"

namespace shardbus {

namespace detail {

struct PortHolder : runtime::ActivationName {};

PortState::PortState(std::weak_ptr<Messenger> via, ReplyAddress address)
    : via_(std::move(via)), address_(address) {
  const runtime::DurableTurn* const turn = runtime::HandlerScope::durable_turn();
  if (turn == nullptr || turn->stores_events) return;
  const Context& context = runtime::HandlerScope::current()->context;
  if (via_.lock() != context.messenger()) return;
  holder_ = std::make_unique<PortHolder>(PortHolder{{std::string(context.id()), turn->activation}});
}

PortState::~PortState() {
  if (!settled_) (void)answer({Errc::no_reply, {}, {}});
}

Status PortState::answer(const ReplyView& reply) {
  if (settled_) return Status(Errc::invalid_argument, "the port has been answered or passed on");
  settled_ = true;
  const std::shared_ptr<Messenger> via = via_.lock();
  if (via == nullptr) return Status(Errc::stopped);
  auto* const saving = holder_ ? dynamic_cast<runtime::EntityMessenger*>(via.get()) : nullptr;
  return saving != nullptr ? saving->answer_for(*holder_, address_, reply)
                           : via->answer(address_, reply);
}

const std::weak_ptr<Messenger>* current_messenger() {
  const runtime::HandlerEnvironment* const handler = runtime::HandlerScope::current();
  return handler == nullptr ? nullptr : &handler->via;
}

}  // namespace detail

DeliveryPort::~DeliveryPort() {
  if (valid() && !settled_ && kept_ == nullptr) (void)answer({Errc::no_reply, {}, {}});
}

Status DeliveryPort::answer(const ReplyView& reply) {
  if (kept_ != nullptr) return kept_->answer(reply);
  if (!valid()) {  // a tell: nobody hears that it is refused, so the node notes it
    return reply.ok() || messenger_ == nullptr ? Status() : messenger_->answer({}, reply);
  }
  if (settled_) return Status(Errc::invalid_argument, "the port has been answered");
  settled_ = true;
  return messenger_ == nullptr ? Status(Errc::stopped) : messenger_->answer(address_, reply);
}

AnyReplyPort DeliveryPort::keep() {
  if (!valid()) return {};
  if (kept_ == nullptr) {
    kept_ = std::make_shared<detail::PortState>(via_, address_);
    if (settled_) (void)kept_->pass_on();
  }
  return AnyReplyPort(kept_);
}

}  // namespace shardbus
