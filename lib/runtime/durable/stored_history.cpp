#include "runtime/durable/stored_history.hpp"

#include "runtime/durable/durable_table.hpp"
#include "wire/slot_id.hpp"

namespace shardbus::runtime {

std::optional<CallHistory::Earlier> StoredHistory::find(std::uint64_t /*shard*/,
                                                        std::string_view /*entity*/,
                                                        std::string_view operation) {
  const OperationIndex::Entry& entry = index_.find(operation);
  if (entry.state == OperationIndex::State::absent) return std::nullopt;
  return Earlier{
      entry.call.get(), entry.stored.fingerprint, {entry.stored.code, entry.stored.reply}};
}

bool StoredHistory::diverges(const wire::Headers& headers) const {
  return record_.shard.diverges(headers);
}

// A caller may have used a stored tell's id for an ask before. Its record then says nothing about
// the earlier messages of the round, so its successor has to check those itself.
void StoredHistory::on_repeat(const wire::Headers& headers) {
  constexpr std::size_t kSkippedMax = 256;  // a round of the outbox
  constexpr std::string_view kNeverApplied = "$";
  if (headers.operation->starts_with('$')) return;
  std::string before(predecessor(headers));
  std::erase_if(skipped_, [&](const auto& one) { return one.first == *headers.operation; });
  if (before.empty()) return;
  // An open call may yet end without a record. The successor checks that as usual if the call has
  // come in its turn, and otherwise waits for the next round.
  if (const CallPtr& first = index_.find(*headers.operation).call) {
    if (first->from_outbox) return;
    before = kNeverApplied;
  }
  if (skipped_.size() == kSkippedMax) skipped_.erase(skipped_.begin());
  skipped_.emplace_back(*headers.operation, std::move(before));
}

std::string_view StoredHistory::predecessor(const wire::Headers& headers) const {
  const auto skipped = std::ranges::find(skipped_, headers.after, &Skipped::first);
  const std::string_view before = skipped == skipped_.end() ? headers.after : skipped->second;
  return before == last_applied_ ? std::string_view() : before;
}

std::optional<OwnedReply> StoredHistory::objection(const wire::Headers& headers) {
  if (headers.reminder && !is_current_tick(headers))
    return OwnedReply{Errc::expired, "the reminder was cancelled"};
  const std::string_view before = predecessor(headers);
  if (!before.empty() && index_.find(before).state == OperationIndex::State::absent)
    return OwnedReply{Errc::overloaded, "an earlier message has not been applied"};
  return std::nullopt;
}

// Whether the reminder that sent this message to its own entity still stands.
bool StoredHistory::is_current_tick(const wire::Headers& headers) const {
  if (record_.mail == nullptr) return false;
  const auto tick = record_.mail->ticks.find(*headers.reminder);
  if (tick == record_.mail->ticks.end()) return false;
  const OutboxLane& lane = *record_.mail->lanes.at({record_.shard.type(), record_.id});
  return wire::parse_headers(lane.messages.at(tick->second).headers).operation == headers.operation;
}

void StoredHistory::open(const CallPtr& call) {
  // A dead letter that is sent again replaces its stored failure.
  call->on_record =
      call->from_outbox && index_.find(call->operation).state != OperationIndex::State::absent;
  std::erase_if(skipped_, [&call](const auto& one) { return one.first == call->operation; });
  index_.set(call->operation, {OperationIndex::State::open, call});
}

// After a write, only the store decides whether it may run again.
void StoredHistory::forget(const Call& call) {
  call.on_record ? index_.erase(call.operation) : index_.set_absent(call.operation);
}

void StoredHistory::write(Call& call) {
  // Every retry would get the same answer, so it must not invite one.
  if (call.reply && call.reply->code != Errc::ok && is_passing(call.reply->code))
    call.reply = {Errc::handler_failed, Status(call.reply->code, call.reply->data).message()};
  const bool fits = call.reply && call.reply->data.size() <= wire::kPayloadBytesMax;
  OwnedReply reply = fits ? *call.reply : OwnedReply{Errc::reply_evicted, kReplyNotStored};
  call.reply_stored = call.reply.has_value();
  store::EntityWrite& write = table_.write(record_, sizeof(store::Operation) + reply.data.size());
  // A connection that delays a repeat for this long has been given up by both sides.
  constexpr std::int64_t kTransitMs = 60'000;
  // A late reply replaces the first record, which a store may have put into a log.
  if (call.ran_before && wire::is_slot_id(call.operation)) call.keep_ms = 0;
  if (call.keep_ms == 0 || !wire::is_slot_id(call.operation)) index_.add_hash(call.operation);
  call.on_record = true;
  write.operations.push_back({call.operation, call.fingerprint, reply.code, std::move(reply.data),
                              call.keep_ms == 0 ? 0 : call.keep_ms + kTransitMs});
}

bool StoredHistory::finish(const CallPtr& call, const ReplyView& /*reply*/) {
  if (call->reply_stored || !record_.shard.serves()) {
    if (call->reply_stored && call->from_outbox) last_applied_ = call->operation;
    forget(*call);
    return true;
  }
  call->ran_before = true;  // a late reply is stored too, for repeats
  table_.hold(record_, call);
  return false;
}

}  // namespace shardbus::runtime
