#include "runtime/entity/cancellation.hpp"

#include "wire/calls_codec.hpp"

namespace shardbus::runtime {

namespace {

bool has_queued_repeat(const Work& work, const Call& call) {
  return !call.operation.empty() && work.mailbox.find([&](const Letter& queued) {
    return queued.traits.has_operation &&
           wire::parse_headers(queued.message().headers).operation == call.operation;
  }) != nullptr;
}

// Their own timers may not have fired yet, and they must not get the `cancelled` of another caller.
void take_expired_callers(Turn& turn, std::vector<ReplyAddress>& expired) {
  for (Letter& letter : turn.letters) {
    if (std::exchange(letter.progress.cancelled, true)) continue;
    const Caller caller = letter.call ? std::exchange(letter.call->caller, {}) : letter.caller();
    if (caller.address.valid()) expired.push_back(caller.address);
  }
}

}  // namespace

void cancel_asks(EntityTable& table, AskTable& replies, EntityShard& shard,
                 const wire::Message& message, Time now) {
  const Cell* const cell = shard.cells.find(message.id);
  wire::CancelledAsks asks;
  if (cell == nullptr || cell->work == nullptr || wire::decode(message.payload, asks) != Errc::ok)
    return;
  Work& work = *cell->work;
  const auto is_cancelled = [&](const Caller& caller) {
    return caller.address.node == asks.node.value &&
           std::ranges::binary_search(asks.slots, caller.address.slot);
  };
  const auto remove_from = [&](Letters& letters) {
    Letters removed =
        letters.take_if([&](const Letter& one) { return is_cancelled(one.caller()); });
    while (!removed.empty()) table.recycle(removed.pop());
  };
  remove_from(work.mailbox);
  table.schedule(work);
  std::vector<ReplyAddress> expired;
  for (const std::shared_ptr<Turn>& turn : std::vector(work.turns.begin(), work.turns.end())) {
    if (turn->kind != Turn::Kind::invoke) continue;
    remove_from(turn->sharers);
    bool affected = false, awaited = false;
    for (Letter& letter : turn->letters) {
      if (is_cancelled(letter.caller())) affected = letter.progress.cancelled = true;
      awaited |= !letter.progress.cancelled && (letter.traits.outbox || !letter.expired(now));
      if (letter.call == nullptr) continue;
      if (letter.progress.cancelled) letter.call->caller = {};
      affected |= std::erase_if(letter.call->repeats, is_cancelled) > 0;
      awaited |=
          !letter.call->repeats.empty() || (affected && has_queued_repeat(work, *letter.call));
    }
    if (!affected || awaited) continue;
    take_expired_callers(*turn, expired);
    shard.backend->abort(turn);
  }
  for (const ReplyAddress& caller : expired) replies.answer(caller, {Errc::timeout, {}, {}});
}

}  // namespace shardbus::runtime
