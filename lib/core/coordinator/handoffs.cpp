#include "core/coordinator/handoffs.hpp"

#include <algorithm>
#include <utility>

namespace shardbus::coordinator {

namespace {

constexpr std::size_t kMoveTimes = 64;

// The planner comes back to these moves, and no deadline depends on them.
bool can_wait(Cause cause) {
  return cause == Cause::balance || cause == Cause::pinned || cause == Cause::drained;
}

}  // namespace

Op& Handoffs::start(Time now, Shard& shard, OpKind kind, NodeKey from, NodeKey to, NodeKey prefer,
                    Cause cause) {
  shard.held = false;
  shard.op = Op{kind, from, to, prefer, tenure_.next_generation(), {}, now, Time{}, cause, {}};
  return shard.op;
}

void Handoffs::start_freeze(Time now, Shard& shard, NodeKey to, Generation generation,
                            NodeKey prefer) {
  const Op before = shard.op;
  shard.held = false;
  shard.op = Op{OpKind::freeze, prefer,       to,          prefer, generation, {}, now,
                Time{},         before.cause, before.actor};
}

void Handoffs::note_answer(Time now, const RegionAnswer& answer) {
  Shard* shard = book_.find_shard(answer.shard);
  if (tenure_.stopped || tenure_.mode != Mode::active || shard == nullptr) {
    ++tenure_.ignored_answers;
    return;
  }
  if (answer.kind == RegionAnswerKind::refused && shard->entry.owner == kNoNode &&
      shard->op.kind == OpKind::none)
    return give_back(now, *shard, answer);
  if (answer.kind == RegionAnswerKind::progress || answer.kind == RegionAnswerKind::refused) {
    return note_from_old_owner(now, *shard, answer);
  }
  const Op& op = shard->op;
  bool fits = op.kind != OpKind::none && op.generation == answer.generation && op.to == answer.node;
  // A node may own the shard under a newer right than the one it was asked about.
  if (answer.kind == RegionAnswerKind::owned && op.kind != OpKind::none && op.to == answer.node) {
    fits = answer.generation >= op.generation;
    tenure_.rare.hit_if(answer.generation > op.generation, Mark::owned_anew);
  }
  if (tenure_.config.break_answer_unchecked && answer.kind == RegionAnswerKind::owned) fits = true;
  if (!fits) {
    ++tenure_.ignored_answers;
    tenure_.rare.hit(Mark::answer_ignored);
    return;
  }
  tenure_.dirty = true;
  shard->claims.clear();  // what was reported is older than this answer
  switch (answer.kind) {
    case RegionAnswerKind::owned:
      confirm(now, answer.shard, *shard, answer);
      // A report that comes later has to be held against it: the owner's own may be from before.
      if (members_.somebody_is_missing()) {
        shard->claims.push_back(Claim{answer.node, RegionState::owner, answer.generation, kNoNode});
      }
      return;
    case RegionAnswerKind::frozen: {
      // Undone: whoever kept the state goes on with it under a new generation.
      const NodeKey prefer = op.prefer;
      shard->op = Op{};
      tenure_.rare.hit(members_.alive(prefer) ? Mark::undo_is_new_generation
                                              : Mark::frozen_without_keeper);
      if (members_.alive(prefer)) {
        start(now, *shard, OpKind::rehome, kNoNode, prefer, kNoNode, Cause::undone).frozen =
            answer.generation;
      } else {
        book_.set_entry(answer.shard, *shard, TableEntry{kNoNode, answer.generation},
                        Cause::undone);
        // Without a known keeper, whoever was not heard may be the owner.
        shard->held = prefer == kNoNode && members_.somebody_is_missing();
      }
      return;
    }
    case RegionAnswerKind::progress:
    case RegionAnswerKind::refused:
      return;
  }
}

void Handoffs::note_from_old_owner(Time now, Shard& shard, const RegionAnswer& answer) {
  Op& op = shard.op;
  const bool fits =
      op.kind == OpKind::handoff && op.from == answer.node && op.generation == answer.generation;
  if (answer.kind == RegionAnswerKind::progress) {
    if (fits) op.advanced = now;
    if (fits && std::exchange(op.waiting, answer.waiting) != answer.waiting) tenure_.dirty = true;
    // Its workers are still returning their states, and can host the type elsewhere only then.
    Time& unhosted = book_.types().at(answer.shard.type).unhosted_since;
    if (unhosted != kNever && shard.entry.owner == answer.node) unhosted = now;
    return;
  }
  if (!fits) {
    ++tenure_.ignored_answers;
    return;
  }
  const Peer* const owner = members_.find(answer.node);
  shard.retry_wait =
      std::clamp(2 * shard.retry_wait, tenure_.config.retry_min, tenure_.config.retry_max);
  const bool leaves = owner != nullptr && owner->leaving;
  shard.retry_at = now + (leaves ? tenure_.config.retry_leaving : shard.retry_wait);
  tenure_.dirty = true;
  start_freeze(now, shard, op.to, op.generation, op.from);
}

// Tells have reached the former owner of an unhosted shard, and keep their order only in a mailbox.
void Handoffs::give_back(Time now, Shard& shard, const RegionAnswer& answer) {
  const Peer* const former = members_.find(answer.node);
  const bool is_free = !shard.held && shard.entry.generation == answer.generation &&
                       (shard.former == answer.node || !members_.alive(shard.former)) &&
                       !book_.types().at(answer.shard.type).reserves(answer.shard.shard) &&
                       homes_.may_rehome(answer.shard.type, kNoNode);
  if (!is_free || former == nullptr || former->dead || former->leaving) {
    ++tenure_.ignored_answers;
    return;
  }
  tenure_.dirty = true;
  shard.former = kNoNode;
  start(now, shard, OpKind::rehome, kNoNode, answer.node, kNoNode, Cause::undone);
}

void Handoffs::confirm(Time now, const ShardName& name, Shard& shard, const RegionAnswer& answer) {
  const Op op = std::exchange(shard.op, Op{});
  if (op.kind == OpKind::handoff) {
    shard.retry_at = {};
    shard.retry_wait = {};
    shard.rests_until = now + tenure_.config.cooldown;
    shard.rests_by_order = op.cause == Cause::ordered || op.cause == Cause::pinned;
    move_times_.push_back(now - op.started);
    if (move_times_.size() > kMoveTimes) move_times_.pop_front();
  }
  book_.set_entry(name, shard, TableEntry{answer.node, answer.generation}, op.cause, op.actor);
}

void Handoffs::repair(Time now, const ShardName& name, Shard& shard) {
  const Op op = shard.op;
  switch (op.kind) {
    case OpKind::none:
      return;
    case OpKind::rehome:
      if (members_.alive(op.to)) return;
      tenure_.rare.hit(Mark::rehome_target_died);
      shard.op = Op{};
      book_.set_entry(name, shard, TableEntry{kNoNode, op.generation}, Cause::lost);
      return;
    case OpKind::handoff:
    case OpKind::freeze: {
      const NodeKey keeper = op.kind == OpKind::handoff ? op.from : op.prefer;
      if (!members_.alive(op.to)) {
        // It may have got the shard, and still run it.
        if (!homes_.may_rehome(name.type, op.to)) return;
        tenure_.rare.hit(Mark::handoff_target_died);
        shard.op = Op{};
        if (members_.alive(keeper)) {
          start(now, shard, OpKind::rehome, kNoNode, keeper, kNoNode, Cause::undone);
        } else {
          book_.set_entry(name, shard, TableEntry{kNoNode, op.generation}, Cause::lost);
        }
      } else if (op.kind == OpKind::handoff &&
                 (!members_.alive(op.from) || now >= timeout_at(op))) {
        tenure_.rare.hit(members_.alive(op.from) ? Mark::handoff_timed_out
                                                 : Mark::handoff_source_died);
        start_freeze(now, shard, op.to, op.generation, op.from);
      }
      return;
    }
  }
}

void Handoffs::send_due(Time now, const ShardName& name, Shard& shard, std::vector<Output>& out) {
  Op& op = shard.op;
  if (op.kind == OpKind::none) return;
  const Type& type = book_.types().at(name.type);
  // Without the map, the next owner would look for the shard's ids elsewhere. An undo gives no node
  // a new shard, and must not wait: the fences that confirm the map may be held by the frozen move.
  const bool undoes = op.kind == OpKind::freeze || op.cause == Cause::undone;
  const bool waits = !undoes && !type.map.has_map(op.to);
  if (!waits && now >= op.resend_at) {
    const std::uint32_t count = type.count();
    op.resend_at = now + tenure_.config.resend;
    switch (op.kind) {
      case OpKind::rehome:
        out.emplace_back(Command{op.to, RehomeShard{name, count, op.generation, op.frozen}});
        break;
      case OpKind::handoff:
        // The next owner first: then it is usually ready when the stream comes.
        out.emplace_back(Command{op.to, PrepareHandoff{name, op.generation, op.from}});
        out.emplace_back(Command{
            op.from, BeginHandoff{name, op.generation, op.to, op.automatic || can_wait(op.cause)}});
        break;
      case OpKind::freeze:
        out.emplace_back(Command{op.to, FreezeShard{name, op.generation, op.prefer}});
        break;
      case OpKind::none:
        break;
    }
  }
  if (!waits) tenure_.wake_at(op.resend_at);
  if (op.kind != OpKind::handoff) return;
  for (const Time change : {slow_at(op), timeout_at(op)}) {
    if (now < change) tenure_.wake_at(change);
  }
}

// A move that is sending state keeps its place: another one would only share the link with it, and
// pause a second shard.
Time Handoffs::slow_at(const Op& op) const {
  return op.advanced == Time{} ? op.started + tenure_.config.slow_move
                               : op.advanced + tenure_.config.stalled_move;
}

Time Handoffs::timeout_at(const Op& op) const {
  return std::max(op.started, op.advanced) + tenure_.config.handoff_timeout;
}

Duration Handoffs::usual_move() const {
  if (move_times_.empty()) return Duration::zero();
  std::vector<Duration> times(move_times_.begin(), move_times_.end());
  std::sort(times.begin(), times.end());
  return times[times.size() / 2];
}

}  // namespace shardbus::coordinator
