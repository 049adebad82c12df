#include "runtime/entity/entity_messenger.hpp"

#include <future>

#include "runtime/entity/entity_table.hpp"
#include "runtime/entity/turn_work.hpp"
#include "runtime/shared/user_code.hpp"

namespace shardbus::runtime {

namespace {

Status check_turn(const TurnWork* work) {
  if (work == nullptr || !work->is_undone()) return {};
  return {Errc::stopped, "the handler that started this work was rolled back, so it sends nothing"};
}

}  // namespace

HandlerEnvironment* EntityMessenger::handler() const {
  HandlerEnvironment* const running = HandlerScope::current();
  return running != nullptr && running->context.messenger().get() == this ? running : nullptr;
}

DurableTurn* EntityMessenger::turn() const {
  return handler() == nullptr ? nullptr : handler()->durable;
}

TurnWork* EntityMessenger::started_by() const {
  return inlet_ && turn() == nullptr ? TurnWork::acting(*this) : nullptr;
}

// The outbox names the sender of a `stored` message itself.
Outgoing EntityMessenger::labelled(Outgoing message, std::string& headers, bool stored) const {
  message.from_entity = true;
  const HandlerEnvironment* const running = handler();
  if (running == nullptr) return message;
  if (running->trace != nullptr) message = running->trace->pass_on(message, headers);
  if (stored) return message;
  const Context& from = running->context;
  message.headers = headers =
      wire::with_from(message.headers, from.type(), from.id(), wire::kUserHeadersBytesMax);
  return message;
}

bool EntityMessenger::may_send() const {
  const HandlerEnvironment* const running = handler();
  return is_open() &&
         (running == nullptr || running->caller == nullptr || !running->caller->abandoned());
}

Status EntityMessenger::check_room() const {
  constexpr std::size_t kWaitingBytesMax = std::size_t{64} << 20;
  if (!may_send()) return {Errc::not_ready, inlet_ ? kNotCommitted : kFenced};
  if (Status alive = check_turn(started_by()); !alive) return alive;
  return !inlet_ || inlet_->bytes < kWaitingBytesMax ? Status()
                                                     : Status(Errc::overloaded, kCommitBacklog);
}

OutputSource EntityMessenger::source() const {
  if (turn() != nullptr) return OutputSource::of(handler()->context.id(), turn()->activation);
  if (started_by() == nullptr) return {};
  return OutputSource::of(started_by()->owner().id, started_by()->owner().number);
}

void EntityMessenger::after_commit(std::size_t bytes, Send send) {
  // A node that stops destroys its waiting work, and the sender must still hear of that.
  const auto finish = [self = shared_from_this(), bytes](Send* waiting) {
    const std::unique_ptr<Send> owned(waiting);
    self->inlet_->bytes -= bytes;
    if (*owned) (void)failure_of([&] { (*owned)(false); });
  };
  inlet_->bytes += bytes;
  const std::shared_ptr<Send> waiting(new Send(std::move(send)), finish);
  auto owner = started_by() == nullptr ? std::nullopt : started_by()->unsaved_owner();
  inlet_->completions->post([this, waiting, from = source(), owner = std::move(owner)] {
    Send go = [this, waiting](bool committed) {
      (void)failure_of([&] { std::exchange(*waiting, {})(committed && is_open()); });
    };
    owner ? shard_.kind.durable->after_save(shard_, *owner, std::move(go))
          : inlet_->outputs.after_commit(shard_.output, from, std::move(go));
  });
}

Status EntityMessenger::tell(const Outgoing& message) {
  std::string headers;
  if (!inlet_)
    return may_send() ? node_->tell(labelled(message, headers)) : Status(Errc::not_ready, kFenced);
  if (Status valid = node_->validate(message); !valid) return valid;
  if (message.type.starts_with('$')) return {Errc::no_such_type, std::string(message.type)};
  store::OutboxMessage owned = owned_message(labelled(message, headers, true));
  if (const DurableTurn* const running = turn()) {
    if (!running->replaying) handler()->result.changes.tells.push_back(std::move(owned));
    return {};
  }
  if (Status room = check_room(); !room) return room;
  const auto work = started_by() == nullptr ? nullptr : started_by()->shared_from_this();
  if (auto held = work ? work->hold(owned) : std::nullopt) return std::move(*held);
  const std::size_t bytes = bytes_of(owned);
  after_commit(bytes, [this, work, owned = std::move(owned)](bool committed) {
    if (!check_turn(work.get())) return;
    const Status sent =
        committed ? node_->keep_tell(view_of(owned)) : Status(Errc::not_ready, kNotCommitted);
    if (sent) return;
    const std::string text = TellName::of(view_of(owned)).appended_to(sent.text());
    (void)node_->answer({}, {sent.code(), text, {}});  // counts and logs it
  });
  return {};
}

void EntityMessenger::ask(const Outgoing& message, milliseconds timeout, ReplyCallback done) {
  if (const Status room = check_room(); !room) return done({room.code(), room.text(), {}});
  std::string headers;
  if (!inlet_) return node_->ask(labelled(message, headers), timeout, std::move(done));
  if (DurableTurn* const running = turn()) running->asked = true;
  if (wire::parse_headers(message.headers).chain.empty()) {  // no handler awaits it
    TurnWork* const work = turn() != nullptr ? TurnWork::of(*handler()).get() : started_by();
    if (work != nullptr) done = work->adopt(std::move(done));
  }
  store::OutboxMessage owned = owned_message(labelled(message, headers));
  const std::size_t bytes = bytes_of(owned);
  after_commit(bytes, [this, owned = std::move(owned), timeout,
                       stop = message.stop == nullptr ? std::stop_token() : *message.stop,
                       done = std::move(done)](bool committed) mutable {
    if (!committed) return done({Errc::not_ready, kNotCommitted, {}});
    Outgoing sent = view_of(owned);
    sent.stop = &stop;
    node_->ask(sent, timeout, std::move(done));
  });
}

Result<std::string> EntityMessenger::ask_and_wait(const Outgoing& message, milliseconds timeout) {
  if (inlet_ && node_->may_block()) {  // otherwise the ask itself is refused
    std::promise<bool> promise;
    std::future<bool> committed = promise.get_future();
    after_commit(0, [promise = std::move(promise)](bool ok) mutable { promise.set_value(ok); });
    if (committed.wait_for(timeout) != std::future_status::ready)
      return Status(Errc::expired, kNotCommitted);
    if (!committed.get()) return Status(Errc::not_ready, kNotCommitted);
  }
  if (!may_send()) return Status(Errc::not_ready, kFenced);
  if (Status alive = check_turn(started_by()); !alive) return alive;
  if (DurableTurn* const running = turn()) running->asked = true;
  std::string headers;
  const Outgoing sent = labelled(message, headers);
  const HandlerScope::Waiting others_may_run;
  const TurnWork::Acting for_nobody(nullptr);
  return node_->ask_and_wait(sent, timeout);
}

Status EntityMessenger::answer(const ReplyAddress& to, const ReplyView& reply) {
  const bool plain = !lease_ && !inlet_ && !is_closed() && reply.ok();
  return plain ? node_->answer(to, reply) : answer_checked(to, reply);
}

[[gnu::noinline]] Status EntityMessenger::answer_checked(const ReplyAddress& to,
                                                         const ReplyView& reply) {
  HandlerEnvironment* const running = handler();
  if (running != nullptr && running->trace != nullptr) running->trace->note_reply(to, reply);
  if (!inlet_) {
    const bool drops_tell = !to.valid() && !reply.ok() && reply.error != Errc::rejected;
    if (!drops_tell || running == nullptr || running->message == nullptr)
      return send_reply(to, reply);
    const TellName tell{running->context.type(), running->context.id(), running->message->method};
    return send_reply(to, {reply.error, tell.appended_to(reply.text), {}});
  }
  OwnedReply owned = OwnedReply::of(reply);
  const bool in_turn = running != nullptr && running->durable != nullptr;
  // The rollback makes this one true.
  const bool postpones = owned.code == Errc::overloaded && in_turn &&
                         running->durable->outbox_port == to && to.valid();
  if (denies_delivery(owned.code) && !postpones)
    owned = {Errc::handler_failed, Status(owned.code, owned.data).message()};
  if (in_turn) {
    running->result.changes.replies.push_back({to, std::move(owned)});
    return {};
  }
  inlet_->completions->post(
      [this, self = shared_from_this(), to, from = source(), owned = std::move(owned)] {
        inlet_->outputs.after_commit(shard_.output, from, [self, to, owned](bool committed) {
          (void)self->send_reply(
              to, committed ? owned.view() : ReplyView{Errc::unknown_outcome, kNotCommitted, {}});
        });
      });
  return {};
}

Status EntityMessenger::send_reply(const ReplyAddress& to, const ReplyView& reply) {
  if (!is_open()) return node_->answer(to, {Errc::unknown_outcome, kFenced, {}});
  return lease_ == nullptr ? node_->answer(to, reply) : node_->answer_by_right(to, reply);
}

Status EntityMessenger::answer_for(const ActivationName& holder, const ReplyAddress& to,
                                   const ReplyView& reply) {
  if (turn() != nullptr || !reply.ok()) return answer(to, reply);
  inlet_->completions->post(
      [&shard = shard_, holder, late = Changes::Reply{to, OwnedReply::of(reply)}] {
        shard.kind.durable->save_before(shard, holder, late);
      });
  return {};
}

}  // namespace shardbus::runtime
