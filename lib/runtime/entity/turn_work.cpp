#include "runtime/entity/turn_work.hpp"

namespace shardbus::runtime {

TurnWork*& TurnWork::slot() {
  thread_local TurnWork* work = nullptr;
  return work;
}

const std::shared_ptr<TurnWork>& TurnWork::of(const HandlerEnvironment& handler) {
  DurableTurn& turn = *handler.durable;
  if (turn.work == nullptr)
    turn.work = std::make_shared<TurnWork>(
        handler.context.messenger(), turn.guard.object,
        ActivationName{std::string(handler.context.id()), turn.activation});
  return turn.work;
}

TurnWork* TurnWork::acting(const Messenger& via) {
  return slot() != nullptr && slot()->via_.get() == &via ? slot() : nullptr;
}

std::optional<Status> TurnWork::hold(store::OutboxMessage& tell) {
  const std::lock_guard lock(mutex_);
  if (ended_) return std::nullopt;
  if (held_bytes_ + bytes_of(tell) > kChangeBytesMax)
    return Status(Errc::too_large, "a handler's tells may have 256 MiB; send them from several");
  held_bytes_ += bytes_of(tell);
  held_.push_back(std::move(tell));
  return Status();
}

void TurnWork::collect(Changes& changes, bool last) {
  const std::lock_guard lock(mutex_);
  ended_ = last;
  for (store::OutboxMessage& tell : std::exchange(held_, {}))
    changes.tells.push_back(std::move(tell));
}

ReplyCallback TurnWork::adopt(ReplyCallback callback) {
  ++object_->callbacks;
  return [self = shared_from_this(), call = std::move(callback)](const ReplyView& reply) mutable {
    const Acting acts(self.get());
    GuardedObject& object = *self->object_;
    object.disturbed = true;  // it may throw
    call(reply);
    object.disturbed = true;  // a handler thread may have looked meanwhile
    --object.callbacks;
  };
}

Status TurnWork::tell(const Outgoing& message) {
  const Acting acts(sender());
  return via_->tell(message);
}

void TurnWork::ask(const Outgoing& message, milliseconds timeout, ReplyCallback done) {
  const Acting acts(sender());
  via_->ask(message, timeout, std::move(done));
}

Result<std::string> TurnWork::ask_and_wait(const Outgoing& message, milliseconds timeout) {
  const Acting acts(sender());
  return via_->ask_and_wait(message, timeout);
}

}  // namespace shardbus::runtime
