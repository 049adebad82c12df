#include "runtime/durable/calls.hpp"

#include "core/delivery/refusals.hpp"
#include "runtime/entity/fingerprint.hpp"

namespace shardbus::runtime {

namespace {

constexpr const char* kReplyNotStored = "the operation was applied, but its reply was not stored";

// Whether the reminder that sent this message to its own entity still stands.
bool is_current_tick(const Record& record, const wire::Headers& headers) {
  if (record.mail == nullptr) return false;
  const auto tick = record.mail->ticks.find(*headers.reminder);
  if (tick == record.mail->ticks.end()) return false;
  const OutboxLane& lane = *record.mail->lanes.at({record.shard.type(), record.id});
  return wire::parse_headers(lane.messages.at(tick->second).headers).operation == headers.operation;
}

}  // namespace

Calls::Verdict Calls::judge(Record& record, const wire::Headers& headers) {
  if (!headers.operation) return Verdict::run;
  const OperationIndex& known = table_.operations(record);
  const auto absent = [&](std::string_view id) {
    return known.find(id).state == OperationIndex::State::absent;
  };
  if (!absent(*headers.operation)) return Verdict::repeat;
  if (headers.reminder && !is_current_tick(record, headers)) return Verdict::cancelled;
  return !headers.after.empty() && absent(headers.after) ? Verdict::out_of_order : Verdict::run;
}

bool Calls::is_settled(Record& record, const Letter& letter) {
  return judge(record, wire::parse_headers(letter.message().headers)) != Verdict::run;
}

bool Calls::begin(Record& record, Letter& letter) {
  const wire::Headers headers = wire::parse_headers(letter.message().headers);
  const ReplyAddress caller = letter.reply_address(context_.self());
  switch (judge(record, headers)) {
    case Verdict::repeat:
      repeat(record, letter, *headers.operation);
      return false;
    case Verdict::cancelled:
      asks_.answer(caller, {Errc::expired, "the reminder was cancelled", {}});
      return false;
    case Verdict::out_of_order:
      asks_.answer(caller, {Errc::overloaded, "an earlier message has not been applied", {}});
      return false;
    case Verdict::run:
      break;
  }
  const Call call = std::allocate_shared<DurableCall>(CachedAllocator<DurableCall>());
  call->caller = caller;
  call->is_tell = !caller.valid();
  call->from_outbox = headers.outbox;
  if (!call->is_tell && !open_slot(record, letter, call)) return false;
  if (headers.operation) {
    call->operation = *headers.operation;
    call->fingerprint = fingerprint_of(letter.message(), context_.fingerprints);
    call->record = record.weak_from_this();
    record.operations->set(call->operation, {OperationIndex::State::open, call});
  }
  letter.progress.operation_slot = call->slot;
  letter.call = call;
  return true;
}

bool Calls::open_slot(const Record& record, const Letter& letter, const Call& call) {
  AskOrigin origin;
  origin.admin = true;  // the caller's own ask is the one that is counted
  // When a worker loses a shard, its asks are found by these.
  origin.type = record.shard.entities.kind.info->index;
  origin.shard = record.shard.entities.id;
  origin.opaque = record.id;
  origin.callback = [this, call](const ReplyView& reply) { on_reply(call, reply); };
  Time until = std::min(letter.kept.deadline(), context_.now + milliseconds(wire::kTimeLeftMsMax));
  if (letter.traits.has_operation) until += Operations::kReplyWait;
  call->slot = asks_.open_relay(std::move(origin), context_.self(), until);
  if (call->slot == 0) asks_.answer(call->caller, {Errc::overloaded, core::kAsksFull, {}});
  return call->slot != 0;
}

void Calls::repeat(Record& record, const Letter& letter, std::string_view operation) {
  const OperationIndex::Entry& first = record.operations->find(operation);
  const ReplyAddress caller = letter.reply_address(context_.self());
  if (!has_fingerprint(letter.message(),
                       first.call ? first.call->fingerprint : first.stored.fingerprint)) {
    return asks_.answer(caller, {Errc::operation_conflict, conflict_text(operation), {}});
  }
  context_.count(Count::operations_repeated);
  if (!caller.valid()) return;
  if (first.call == nullptr)
    return asks_.answer(caller, OwnedReply{first.stored.code, first.stored.reply}.view());
  std::vector<Operations::Caller>& waiting = first.call->repeats;
  std::erase_if(waiting, [this](const auto& one) { return one.deadline <= context_.now; });
  if (waiting.size() < Operations::kCallersMax)
    return waiting.push_back({caller, letter.kept.deadline()});
  asks_.answer(caller, {Errc::unknown_outcome, "the operation is still running; retry later", {}});
}

void Calls::on_reply(const Call& call, const ReplyView& reply) {
  if (std::exchange(call->slot, 0) == 0) return;
  // These two promise nothing, and are no result of the operation.
  if (reply.error == Errc::timeout || reply.error == Errc::unknown_outcome) {
    answer(*call, reply);
    call->reply = {Errc::reply_evicted, kReplyNotStored};
  } else {
    call->reply = OwnedReply::of(reply);
  }
  if (call->stage == DurableCall::Stage::committed) release(call);
}

void Calls::fail_late(const std::vector<Changes::Reply>& replies) {
  for (const Changes::Reply& one : replies)
    asks_.answer(one.to, {Errc::unknown_outcome, "the entity stopped before it was saved", {}});
}

void Calls::set_reply(DurableCall& call, OwnedReply reply) {
  if (call.slot != 0) asks_.close_relay(std::exchange(call.slot, 0));
  call.reply = std::move(reply);
}

void Calls::hold(Record& record, Call call) {
  // The outbox needs an acknowledgement, and does not wait for a port that the handler kept.
  const bool unread = call->is_tell || call->from_outbox;
  if (unread && (!call->reply || call->reply->code == Errc::ok)) set_reply(*call, {});
  if (!call->operation.empty()) store_operation(record, *call);
  call->stage = DurableCall::Stage::held;
  Batch& batch = table_.batch(record.shard);
  batch.usage.add(1, sizeof(DurableCall) + (call->reply ? call->reply->data.size() : 0));
  batch.calls.push_back(std::move(call));
}

void Calls::store_operation(Record& record, DurableCall& call) {
  // Every retry would get the same answer, so it must not invite one.
  if (call.reply && call.reply->code != Errc::ok && is_passing(call.reply->code)) {
    call.reply = {Errc::handler_failed, Status(call.reply->code, call.reply->data).message()};
  }
  OwnedReply reply = call.reply ? *call.reply : OwnedReply{Errc::reply_evicted, kReplyNotStored};
  if (reply.data.size() > wire::kPayloadBytesMax) reply = {Errc::reply_evicted, kReplyNotStored};
  call.reply_stored = call.reply.has_value();
  store::EntityWrite& write = table_.write(record, sizeof(store::Operation) + reply.data.size());
  write.operations.push_back({call.operation, call.fingerprint, reply.code, std::move(reply.data)});
}

void Calls::release(const Call& call) {
  call->stage = DurableCall::Stage::committed;
  if (!call->reply) return;
  const std::shared_ptr<Record> record = call->record.lock();
  if (record != nullptr && !call->reply_stored && record->shard.serves()) {
    call->ran_before = true;  // a late reply is stored too, for repeats
    return hold(*record, call);
  }
  close(*call);
  answer(*call, call->reply->view());
}

void Calls::fail(DurableCall& call, Errc code, std::string_view text) {
  close(call);
  if (call.is_tell) asks_.refuse(kNoNode, 0, code, text);
  answer(call, {call.ran_before ? Errc::unknown_outcome : code, text, {}});
}

void Calls::withdraw(DurableCall& call) {
  close(call);
  call.caller = {};
  answer(call, {Errc::unknown_outcome, "the first attempt has not run yet; retry", {}});
}

void Calls::forget_operation(DurableCall& call) {
  if (const auto record = std::exchange(call.record, {}).lock())
    record->operations->erase(call.operation);
  call.operation.clear();
}

void Calls::close(DurableCall& call) {
  if (call.slot != 0) asks_.close_relay(std::exchange(call.slot, 0));
  forget_operation(call);
}

void Calls::answer(DurableCall& call, const ReplyView& reply) {
  if (call.caller.valid()) asks_.answer(std::exchange(call.caller, {}), reply);
  for (const auto& one : std::exchange(call.repeats, {})) asks_.answer(one.address, reply);
}

}  // namespace shardbus::runtime
