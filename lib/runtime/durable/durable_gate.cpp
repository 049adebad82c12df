#include "runtime/durable/durable_gate.hpp"

#include <future>

#include "runtime/shared/user_code.hpp"

namespace shardbus::runtime {

namespace {

store::OutboxMessage traced_copy(const DurableGate& gate, const Outgoing& message) {
  std::string headers;
  const MessageTrace* const trace = HandlerScope::trace_for(&gate);
  return owned_message(trace == nullptr ? message : trace->pass_on(message, headers));
}

}  // namespace

// Keeps the gate alive until it has run, at the latest when it is destroyed.
class DurableGate::Delayed {
 public:
  Delayed(std::shared_ptr<DurableGate> gate, std::size_t bytes, UniqueFunction<void(bool)> send)
      : gate_(std::move(gate)), bytes_(bytes), send_(std::move(send)) {
    *gate_->waiting_ += bytes_;
  }
  ~Delayed() { run(false); }
  Delayed(const Delayed&) = delete;
  Delayed& operator=(const Delayed&) = delete;

  void run(bool committed) {
    if (!send_) return;
    *gate_->waiting_ -= bytes_;
    (void)failure_of([&] { std::exchange(send_, {})(committed); });
  }

 private:
  std::shared_ptr<DurableGate> gate_;
  std::size_t bytes_;
  UniqueFunction<void(bool)> send_;
};

DurableTurn* DurableGate::turn() const {
  const HandlerEnvironment* const running = HandlerScope::current();
  return running != nullptr && running->context.messenger().get() == this ? running->durable
                                                                          : nullptr;
}

Status DurableGate::check_room() const {
  constexpr std::size_t kWaitingBytesMax = std::size_t{64} << 20;
  if (!gate_->is_open()) return {Errc::not_ready, kNotCommitted};
  return *waiting_ < kWaitingBytesMax ? Status() : Status(Errc::overloaded, kCommitBacklog);
}

void DurableGate::after_commit(std::size_t bytes, UniqueFunction<void(bool)> send) {
  const auto delayed = std::make_shared<Delayed>(shared_from_this(), bytes, std::move(send));
  completions_->post([this, delayed] {
    port_.after_commit(shard_, [delayed](bool committed) { delayed->run(committed); });
  });
}

Status DurableGate::tell(const Outgoing& message) {
  if (Status valid = gate_->node().validate(message); !valid) return valid;
  if (message.type.starts_with('$')) return {Errc::no_such_type, std::string(message.type)};
  store::OutboxMessage owned = traced_copy(*this, message);
  if (DurableTurn* const running = turn()) {
    if (!running->replaying) running->changes.tells.push_back(std::move(owned));
    return {};
  }
  if (Status room = check_room(); !room) return room;
  const std::size_t bytes = bytes_of(owned);
  after_commit(bytes, [this, owned = std::move(owned)](bool committed) {
    const Status sent =
        committed ? gate_->keep_tell(view_of(owned)) : Status(Errc::not_ready, kNotCommitted);
    if (!sent)
      (void)gate_->node().answer({}, {sent.code(), sent.text(), {}});  // counts and logs it
  });
  return {};
}

void DurableGate::ask(const Outgoing& message, milliseconds timeout, ReplyCallback done) {
  if (const Status room = check_room(); !room) return done({room.code(), room.text(), {}});
  if (DurableTurn* const running = turn()) running->asked = true;
  store::OutboxMessage owned = traced_copy(*this, message);
  const std::size_t bytes = bytes_of(owned);
  after_commit(bytes, [this, owned = std::move(owned), timeout,
                       done = std::move(done)](bool committed) mutable {
    if (!committed) return done({Errc::not_ready, kNotCommitted, {}});
    gate_->ask(view_of(owned), timeout, std::move(done));
  });
}

Result<std::string> DurableGate::ask_and_wait(const Outgoing& message, milliseconds timeout) {
  if (gate_->node().may_block()) {  // otherwise the ask itself is refused
    std::promise<bool> promise;
    std::future<bool> committed = promise.get_future();
    after_commit(0, [promise = std::move(promise)](bool ok) mutable { promise.set_value(ok); });
    if (committed.wait_for(timeout) != std::future_status::ready)
      return Status(Errc::expired, kNotCommitted);
    if (!committed.get()) return Status(Errc::not_ready, kNotCommitted);
  }
  if (DurableTurn* const asking = turn()) asking->asked = true;
  // Callbacks that run on this thread meanwhile are not part of the turn.
  HandlerEnvironment* const running = HandlerScope::current();
  DurableTurn* const paused =
      running == nullptr ? nullptr : std::exchange(running->durable, nullptr);
  std::string headers;
  const MessageTrace* const trace = HandlerScope::trace_for(this);
  Result<std::string> reply =
      gate_->ask_and_wait(trace == nullptr ? message : trace->pass_on(message, headers), timeout);
  if (running != nullptr) running->durable = paused;
  return reply;
}

Status DurableGate::answer(const ReplyAddress& to, const ReplyView& reply) {
  if (MessageTrace* const trace = HandlerScope::trace_for(this)) trace->note_reply(to, reply);
  OwnedReply owned = OwnedReply::of(reply);
  // The rollback makes this one true.
  const bool postpones = owned.code == Errc::overloaded && turn() != nullptr &&
                         turn()->outbox_port == to && to.valid();
  if (denies_delivery(owned.code) && !postpones)
    owned = {Errc::handler_failed, Status(owned.code, owned.data).message()};
  if (DurableTurn* const running = turn()) {
    running->changes.replies.push_back({to, std::move(owned)});
    return {};
  }
  completions_->post([self = shared_from_this(), late = Changes::Reply{to, std::move(owned)}] {
    self->port_.after_commit(self->shard_, [gate = self->gate_, late](bool committed) {
      (void)gate->answer(late.to, committed ? late.reply.view()
                                            : ReplyView{Errc::unknown_outcome, kNotCommitted, {}});
    });
  });
  return {};
}

Status DurableGate::answer_for(const ActivationName& holder, const ReplyAddress& to,
                               const ReplyView& reply) {
  if (turn() != nullptr || !reply.ok()) return answer(to, reply);
  completions_->post(
      [self = shared_from_this(), holder, late = Changes::Reply{to, OwnedReply::of(reply)}] {
        self->port_.save_before(self->shard_, holder, late);
      });
  return {};
}

}  // namespace shardbus::runtime
