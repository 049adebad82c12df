#include "runtime/entity/reloads.hpp"

namespace shardbus::runtime {

namespace {

bool has_been_answered(const std::weak_ptr<Call>& weak) {
  const CallPtr call = weak.lock();
  return call == nullptr || call->slot == 0;
}

}  // namespace

void Reloads::on_ran(Turn& turn, Changes& changes) {
  if (exempt_.contains(turn.cell)) return;
  if (turn.kind == Turn::Kind::invoke) {
    std::vector<std::weak_ptr<Call>>& calls = used_[turn.cell];
    std::erase_if(calls, has_been_answered);
    for (const Letter& letter : turn.letters) calls.emplace_back(letter.call);
  }
  if (!turn.reloads) return;
  forget(*turn.cell);
  if (turn.durable->is_draft) return;  // nothing that the earlier hook did has taken effect
  // The activation hook has run only to complete the object. If it told its own entity each time,
  // that would never end. But a changed state may record that something was sent.
  turn.durable->timers.clear();
  if (changes.alters_entity()) {
    exempt_.insert(turn.cell);
    return;
  }
  changes.tells.clear();
  changes.reminders.clear();
}

// Reply ports, and the changes that `$save` asks for, exist only in the old object.
bool Reloads::may_replace(const Work& work, const Letter& next) const {
  const auto found = used_.find(work.cell);
  return found != used_.end() && work.turns.empty() && !work.shard->draining() &&
         !next.message().method.starts_with('$') &&
         std::ranges::all_of(found->second, has_been_answered);
}

}  // namespace shardbus::runtime
