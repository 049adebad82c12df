#include "runtime/entity/outputs.hpp"

namespace shardbus::runtime {

CallPtr late_reply(const ReplyAddress& to, OwnedReply reply) {
  CallPtr call = std::allocate_shared<Call>(CachedAllocator<Call>());
  call->caller = {to};
  call->reply = std::move(reply);
  call->ran_before = true;
  return call;
}

void Outputs::after_commit(ShardOutput& shard, OutputSource source, Send send) {
  shard.calls_out = true;
  const auto refused = shard.refused.find(source.entity);
  if (closed_ || (refused != shard.refused.end() && source.activation <= refused->second))
    return send(false);
  const core::Barrier commit = shard.queue.last_write();
  commit == 0 ? send(true) : shard.queue.hold(commit, HeldSend{std::move(send), source.entity});
}

void Outputs::after_lease_check(const ReplyAddress& to, const ReplyView& reply) {
  constexpr std::size_t kHeldBytesMax = std::size_t{1} << 20;
  if (!to.valid()) return calls_.answer(to, reply);
  if (check_ == 0) check_ = strict_.queue.open();
  strict_.queue.hold(check_, late_reply(to, OwnedReply::of(reply)));
  strict_bytes_ += reply.text.size() + reply.payload.size();
  if (strict_bytes_ > kHeldBytesMax) check_lease();
}

void Outputs::end(ShardOutput& shard, core::Barrier barrier, Errc code, std::string_view why) {
  if (code != Errc::ok && shard.calls_out) code = Errc::unknown_outcome;
  for (Output& output : shard.queue.end(barrier)) {
    if (const CallPtr* const call = std::get_if<CallPtr>(&output)) {
      code == Errc::ok ? calls_.release(*call) : calls_.fail(**call, code, why);
    } else {
      std::get<HeldSend>(output).send(code == Errc::ok);
    }
  }
}

void Outputs::fail_unsaved(const std::vector<Changes::Reply>& replies) {
  for (const Changes::Reply& one : replies)
    calls_.answer(one.to, {Errc::unknown_outcome,
                           "the entity stopped before it was saved; raise its type's port_wait, or "
                           "the deadline of the stop",
                           {}});
}

}  // namespace shardbus::runtime
