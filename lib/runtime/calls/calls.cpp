#include "runtime/calls/calls.hpp"

#include "base/block_cache.hpp"
#include "core/delivery/refusals.hpp"
#include "runtime/calls/fingerprint.hpp"
#include "wire/enqueue_codec.hpp"
#include "wire/error_codec.hpp"
#include "wire/slot_id.hpp"

namespace shardbus::runtime {

namespace {

constexpr std::string_view kPortDropped =
    "the entity kept the reply port, and has dropped it or was deactivated; declare a longer "
    "port_wait, or answer the port in a deactivation hook";

bool has_failed(const CallHistory::Earlier& earlier) {
  const Errc code = earlier.reply.code;
  return earlier.open == nullptr && code != Errc::ok && code != Errc::no_reply &&
         code != Errc::reply_evicted;
}

wire::Message as_tell(wire::Message message) {
  message.kind = wire::Kind::tell;
  return message;
}

// A dead letter is always redelivered as an ask, but its sender may repeat it as a tell.
bool is_same_call(const Calls::Request& request, std::uint64_t fingerprint) {
  return has_fingerprint(request.message, fingerprint) ||
         (request.from_outbox && wire::parse_headers(request.message.headers).redeliver &&
          has_fingerprint(as_tell(request.message), fingerprint));
}

// The call whose answer this one gets instead of running. A dead letter is sent again in order to
// replace its failure, so only an attempt that has succeeded or is still running counts for it.
std::optional<CallHistory::Earlier> earlier_call(const Calls::Request& request,
                                                 const wire::Headers& headers) {
  const auto find = [&](std::string_view operation) {
    return request.history->find(request.shard, request.message.id, operation);
  };
  if (!headers.redeliver || !request.from_outbox) return find(*headers.operation);
  for (const std::string_view operation : {*headers.redeliver, *headers.operation}) {
    if (operation.empty()) continue;
    auto earlier = find(operation);
    if (earlier && !(has_failed(*earlier) && is_same_call(request, earlier->fingerprint)))
      return earlier;
  }
  return std::nullopt;
}

// A queue knows a stored tell by an id that is derived from the caller's.
std::string_view callers_operation(const wire::Message& message, std::string_view operation) {
  const auto target = wire::parse_queue_target(message.headers);
  return target ? wire::parse_headers(target->headers).operation.value_or(operation) : operation;
}

}  // namespace

bool Calls::is_settled(const Request& request) {
  const wire::Headers headers = wire::parse_headers(request.message.headers);
  return request.history->diverges(headers) || earlier_call(request, headers) ||
         request.history->objection(headers);
}

CallPtr Calls::begin(const Request& request) {
  CallPtr call = std::allocate_shared<Call>(CachedAllocator<Call>());
  if (CallHistory* const history = request.history) {
    const wire::Headers headers = wire::parse_headers(request.message.headers);
    if (history->diverges(headers)) {
      asks_.answer(request.caller.address,
                   {Errc::store_unavailable, "the database has failed over", {}});
      return nullptr;
    }
    if (auto first = earlier_call(request, headers)) {
      if (request.from_outbox) history->on_repeat(headers);
      repeat(request, *headers.operation, std::move(*first));
      return nullptr;
    }
    if (const auto objection = history->objection(headers)) {
      asks_.answer(request.caller.address, objection->view());
      return nullptr;
    }
    if (request.from_outbox && headers.tries && request.redelivery != nullptr) {
      if (const OwnedReply* const ended = attempts_.find(*headers.operation, *headers.tries)) {
        asks_.answer(request.caller.address, ended->view());
        return nullptr;
      }
      call->attempt = {
          *headers.tries,
          Attempts::backoff(*request.redelivery, request.message.method, headers.tries->failures)};
    }
    call->operation = *headers.operation;
    // The first attempt may still arrive, and it searches only the ids that are kept as usual.
    const bool overtook = headers.repeat && wire::is_slot_id(call->operation);
    call->keep_ms = request.from_outbox || overtook ? 0 : headers.keep_ms;
    call->fingerprint = headers.redeliver && headers.was_tell
                            ? fingerprint_of(as_tell(request.message), context_.fingerprints)
                            : fingerprint_of(request.message, context_.fingerprints);
    call->history = history->weak_from_this();
  }
  call->stage = request.durable ? Call::Stage::uncommitted : Call::Stage::direct;
  call->shard = request.shard;
  call->entity.append(request.message.id);
  call->caller = request.caller;
  call->is_tell = !request.caller.address.valid();
  call->from_outbox = request.from_outbox;
  if (!call->is_tell && !open_slot(call)) return nullptr;
  if (request.history != nullptr) request.history->open(call);
  return call;
}

void Calls::repeat(const Request& request, std::string_view operation, CallHistory::Earlier first) {
  constexpr std::size_t kRepeatsMax = 1024;
  const ReplyAddress& caller = request.caller.address;
  if (!is_same_call(request, first.open != nullptr ? first.open->fingerprint : first.fingerprint)) {
    const std::string text =
        "operation \"" + std::string(callers_operation(request.message, operation)) +
        "\" was used with another method, payload or kind of call; give each operation its own id";
    return asks_.answer(caller, {Errc::operation_conflict, text, {}});
  }
  context_.count(Count::operations_repeated);
  if (!caller.valid()) return;
  if (first.open != nullptr && first.open->untracked) {
    // Its outbox has stopped waiting for an answer, and delivery is all that can be known.
    first.reply = {Errc::no_reply};
  } else if (first.open != nullptr) {
    std::vector<Caller>& waiting = first.open->repeats;
    std::erase_if(waiting, [this](const Caller& one) { return one.deadline <= context_.now; });
    if (waiting.size() < kRepeatsMax) return waiting.push_back(request.caller);
    first.reply = {Errc::unknown_outcome,
                   "the operation is still running; repeat it with the same id"};
  } else if (first.reply.code == Errc::cancelled) {
    first.reply = {
        Errc::handler_failed,
        "the first attempt was cancelled while it ran; find out what it has changed before you "
        "send the call under a new operation id"};
  } else if (request.from_outbox && error_info(first.reply.code).retry != Retry::no) {
    // This answer never changes, so the sender's later messages must not wait for another.
    first.reply = {Errc::handler_failed, "the handler started, but its outcome is unknown"};
  }
  asks_.answer(caller, first.reply.view());
}

bool Calls::open_slot(const CallPtr& call) {
  // A retry may follow its caller's timeout, and should still get the reply.
  constexpr Duration kReplyWait = std::chrono::minutes(10);
  if (asks_.slots().full()) {
    answer(*call, {Errc::overloaded, core::kAsksFull, {}});
    return false;
  }
  Time until = std::min(call->caller.deadline, context_.now + milliseconds(wire::kTimeLeftMsMax));
  if (!call->operation.empty()) until += kReplyWait;
  const auto [slot, ask] = asks_.slots().open(context_.self(), until);
  ask.origin.become([this, held = call](const ReplyView& reply) { on_reply(held, reply); });
  ask.origin.admin = true;  // the caller's own ask is the one that is counted
  ask.origin.call = call.get();
  call->slot = slot;
  return true;
}

void Calls::close_slot(Call& call) {
  kept_ports_.remove(call);
  if (call.slot != 0) (void)asks_.slots().close(std::exchange(call.slot, 0));
}

void Calls::on_reply(const CallPtr& call, const ReplyView& reply) {
  kept_ports_.remove(*call);
  if (std::exchange(call->slot, 0) == 0) return;
  if (call->budget != nullptr && reply.ok()) call->budget->on_reply(reply.payload.size());
  if (call->attempt && call->stage < Call::Stage::uncommitted) {
    if (const auto again = redelivery(*call, reply)) return finish(call, again->view());
  }
  if (call->stage == Call::Stage::direct) return finish(call, reply);
  if (call->stage == Call::Stage::acknowledging)
    return finish(call, reply.error == Errc::timeout ? ReplyView{Errc::no_reply, {}, {}} : reply);
  const bool lost = call->keeps_port && kept_ports_.note_if_lost(*call, reply.error);
  if (lost) count_as_cut(*call);
  // These two promise nothing, and are no result of the operation.
  if (reply.error == Errc::timeout || reply.error == Errc::unknown_outcome) {
    answer(*call, reply);
    call->reply = {Errc::reply_evicted, kReplyNotStored};
  } else {
    call->reply = OwnedReply::of(lost ? ReplyView{Errc::no_reply, kPortDropped, {}} : reply);
  }
  if (call->stage == Call::Stage::committed) release(call);
}

void Calls::set_reply(Call& call, OwnedReply reply) {
  close_slot(call);
  if (call.budget != nullptr && reply.code == Errc::ok) call.budget->on_reply(reply.data.size());
  call.reply = std::move(reply);
}

void Calls::acknowledge(const CallPtr& call) {
  if (call->slot == 0) return;
  close_slot(*call);
  finish(call, {Errc::no_reply, {}, {}});
}

void Calls::release(const CallPtr& call) {
  call->stage = Call::Stage::committed;
  if (call->reply) finish(call, call->reply->view());
}

void Calls::finish(const CallPtr& call, const ReplyView& reply) {
  const std::shared_ptr<CallHistory> history = call->history.lock();
  if (history == nullptr || history->finish(call, reply)) answer(*call, reply);
}

void Calls::fail(Call& call, const ReplyView& error) {
  const auto& [code, text, fields] = error;
  close_slot(call);
  forget_operation(call);
  if (const auto tell = std::move(call.tell); tell != nullptr && code != Errc::store_corrupt) {
    interrupted_.add(std::move(*tell), text);
  } else if (call.is_tell) {
    asks_.refuse(kNoNode, 0, code, text);
  }
  answer(call, {call.ran_before ? Errc::unknown_outcome : code, text, fields});
}

std::optional<OwnedReply> Calls::redelivery(const Call& call, const ReplyView& reply) {
  // A handler may fail with the error of an ask that it made.
  const bool unknown = reply.error == Errc::timeout || reply.error == Errc::unknown_outcome;
  const bool failed =
      reply.error == Errc::handler_failed || (unknown && call.stage != Call::Stage::acknowledging);
  if (!call.attempt || !call.attempt->backoff || !failed) return std::nullopt;
  const Status again = wire::redelivery_error(*call.attempt->backoff, reply.text);
  attempts_.record(call, ReplyView::of(again));
  return OwnedReply::with_fields(ReplyView::of(again));
}

void Calls::suspect(Call& call, WorkerTag lost) {
  const Status died = wire::worker_died_error(lost);
  if (call.attempt) attempts_.record(call, ReplyView::of(died));
  fail(call, ReplyView::of(died));
}

void Calls::withdraw(Call& call) {
  close_slot(call);
  forget_operation(call);
  call.caller = {};
  answer(
      call,
      {Errc::unknown_outcome, "the first attempt has not run yet; repeat it with the same id", {}});
}

void Calls::forget_operation(Call& call) {
  if (const auto history = std::exchange(call.history, {}).lock()) history->forget(call);
  call.operation.clear();
}

void Calls::answer(Call& call, const ReplyView& reply) {
  const auto send = [&](const Caller& caller, const ReplyView& answer) {
    // The caller's node reports that itself, and would count this one as a late reply.
    const bool timed_out = reply.error == Errc::timeout && caller.deadline <= context_.now;
    if (timed_out) return on_expired(caller);
    if (caller.address.valid()) asks_.answer(caller.address, answer);
  };
  call.reserved.reset();
  const bool unread = call.from_outbox && call.reply_stored && reply.ok();
  send(std::exchange(call.caller, {}), unread ? ReplyView{Errc::ok, {}, {}} : reply);
  const ReplyView interrupted{
      Errc::unknown_outcome, "the first attempt was cancelled; repeat it with the same id", {}};
  for (const Caller& one : std::exchange(call.repeats, {}))
    send(one, reply.error == Errc::cancelled ? interrupted : reply);
}

wire::Correlation Calls::assign(const Call* call, NodeKey worker) {
  if (call == nullptr || call->slot == 0) return {};
  if (Asks::Ask* const ask = asks_.slots().find(call->slot))
    ask->target = ask->origin.call->worker = worker;
  return {{}, context_.self(), call->slot};
}

std::optional<Caller> Calls::take_back(std::uint64_t slot, NodeKey worker) {
  const Asks::Ask* const ask = asks_.slots().find(slot);
  if (ask == nullptr || ask->target != worker) return std::nullopt;
  const auto taken = asks_.slots().close(slot);  // owns the call
  const Caller caller = taken->origin.call->caller;
  withdraw(*taken->origin.call);
  return caller;
}

void Calls::on_answer_by_handler(const ReplyAddress& to) {
  const Asks::Ask* const ask =
      to.node == context_.self().value ? asks_.slots().find(to.slot) : nullptr;
  const Call* const call = ask == nullptr ? nullptr : ask->origin.call;
  if (call != nullptr && call->port.use != nullptr) call->port.use->handlers_answer = true;
}

bool Calls::waits(const Caller& caller) const {
  return caller.address.valid() && caller.deadline > context_.now &&
         asks_.is_awaited(caller.address);
}

std::size_t Calls::callers_of(const Call& call) const {
  if (call.from_outbox) return 0;  // it is sent again
  const auto repeats =
      std::ranges::count_if(call.repeats, [this](const Caller& one) { return waits(one); });
  return static_cast<std::size_t>(repeats) + (waits(call.caller) ? 1 : 0);
}

std::size_t Calls::awaiting(NodeKey worker) const {
  const auto is_assigned = [worker](const Asks::Ask& ask) { return ask.target == worker; };
  std::size_t callers = 0;
  for (const std::uint64_t slot : asks_.slots().find_all(is_assigned))
    callers += callers_of(*asks_.slots().at(slot).origin.call);
  return callers;
}

bool Calls::awaits_kept_port(std::optional<NodeKey> worker, Time nested_by) const {
  return asks_.slots().any([&](const Asks::Ask& ask) {
    const Call* const call = ask.origin.call;
    return call != nullptr && call->keeps_port && context_.now < call->port.until &&
           call->port.nested_since <= nested_by && (!worker || ask.target == *worker) &&
           callers_of(*call) > 0;
  });
}

std::set<std::string> Calls::fail_assigned(std::optional<NodeKey> worker,
                                           std::optional<std::uint64_t> shard,
                                           std::string_view text) {
  std::set<std::string> entities;
  if (worker && !shard) kept_ports_.end_count(*worker);
  const auto wanted = [&](const Asks::Ask& ask) {
    const bool assigned = worker ? ask.target == *worker
                                 : ask.origin.call != nullptr && ask.target != context_.self();
    return assigned && (!shard || ask.origin.call->shard == *shard);
  };
  asks_.slots().close_if(wanted, [&](Asks::Ask&& ask) {
    entities.insert(ask.origin.call->entity);
    ask.origin.call->keeps_port = false;  // or `on_reply` would count it too
    if (shard) count_as_cut(*ask.origin.call);
    asks_.fail(std::move(ask), Errc::unknown_outcome, text);
  });
  return entities;
}

}  // namespace shardbus::runtime
