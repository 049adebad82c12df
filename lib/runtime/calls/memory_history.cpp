#include "runtime/calls/memory_history.hpp"

namespace shardbus::runtime {

std::optional<CallHistory::Earlier> MemoryHistory::find(std::uint64_t shard,
                                                        std::string_view entity,
                                                        std::string_view operation) {
  const core::OperationKey key{static_cast<std::uint32_t>(shard), entity, operation};
  if (const auto* const entry = finished_.find(key))
    return Earlier{nullptr, entry->fingerprint, {entry->code, entry->reply}};
  const auto running = open_.find(key);
  return running == open_.end() ? std::optional<Earlier>() : Earlier{running->second.get()};
}

void MemoryHistory::open(const CallPtr& call) {
  if (call->from_outbox) finished_.forget(key_of(*call));  // the failure of a dead letter
  call->is_tell ? (void)finish(call, {}) : (void)open_.emplace(key_of(*call), call);
}

bool MemoryHistory::finish(const CallPtr& call, const ReplyView& reply) {
  core::OperationKey key = key_of(*call);
  open_.erase(key);
  if (!is_final(reply.error)) return true;
  finished_.record(std::move(key),
                   {call->fingerprint, context_.now, reply.error, OwnedReply::of(reply).data});
  return true;
}

void MemoryHistory::forget(const core::OperationKey& key) {
  finished_.forget(key);
  open_.erase(key);
}

std::vector<SavedOperation> MemoryHistory::take(ShardId shard) {
  std::vector<SavedOperation> taken = finished_.take_shard(shard, context_.now);
  auto at = open_.lower_bound({shard.value, "", ""});
  for (; at != open_.end() && std::get<0>(at->first) == shard.value; at = open_.erase(at)) {
    Call& call = *at->second;
    call.history.reset();
    taken.push_back({call.entity, call.operation, call.fingerprint, Duration{}, Errc::reply_evicted,
                     "the shard moved before the reply was sent"});
  }
  return taken;
}

void MemoryHistory::restore(ShardId shard, std::vector<SavedOperation> operations) {
  for (SavedOperation& saved : operations) {
    finished_.record(
        {shard.value, std::move(saved.entity), std::move(saved.id)},
        {saved.fingerprint, context_.now - saved.age, saved.code, std::move(saved.reply)});
  }
}

}  // namespace shardbus::runtime
