#include "runtime/durable/stored_history.hpp"

#include "runtime/durable/durable_table.hpp"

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
  const auto [database, number] = headers.timeline;
  const store::Timeline& own = record_.shard.timeline;
  return number != 0 && database == own.database && number != own.number;
}

std::optional<OwnedReply> StoredHistory::objection(const wire::Headers& headers) {
  if (headers.reminder && !is_current_tick(headers))
    return OwnedReply{Errc::expired, "the reminder was cancelled"};
  if (!headers.after.empty() && index_.find(headers.after).state == OperationIndex::State::absent)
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
  write.operations.push_back({call.operation, call.fingerprint, reply.code, std::move(reply.data),
                              call.keep_ms == 0 ? 0 : call.keep_ms + kTransitMs});
}

bool StoredHistory::finish(const CallPtr& call, const ReplyView& /*reply*/) {
  if (call->reply_stored || !record_.shard.serves()) {
    forget(*call);
    return true;
  }
  call->ran_before = true;  // a late reply is stored too, for repeats
  table_.hold(record_, call);
  return false;
}

}  // namespace shardbus::runtime
