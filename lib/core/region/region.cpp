#include "core/region/region.hpp"

#include <algorithm>
#include <utility>

#include "base/invariant.hpp"
#include "base/overloaded.hpp"

namespace shardbus::core {

// Asserts, at the end of an input that can change the state, that the state and the parts agree.
// These hold for any sequence of inputs, so they assume nothing about other nodes.
class Region::Checked {
 public:
  explicit Checked(const Region& region) : region_(region), before_(region.generation_) {}
  Checked(const Checked&) = delete;
  Checked& operator=(const Checked&) = delete;
  ~Checked() {
    const Region& r = region_;
    const bool sending = r.state_ == RegionState::sending;
    const bool incoming = r.state_ == RegionState::incoming;
    const bool fencing = r.own_fence_.is_open();
    invariant(before_ <= r.generation_, "a region's generation never goes back");
    invariant(!r.stopping_ || r.owns(), "only an owner stops its entities");
    invariant(!r.plan_.active() || r.stopping_, "a planned move stops the entities");
    invariant(!r.plan_.defers() || fencing, "a move waits only for an open fence");
    invariant(!fencing || !(r.stopping_ || sending), "no move begins before the own fence is back");
    invariant(r.outgoing_.awaits_ack() == sending, "a transfer is retained exactly while sending");
    invariant(!(sending || r.passes()) || r.outgoing_.to() == r.other_,
              "a region forwards to the node that it reports");
    invariant(r.incoming_.transfer_open() == (incoming && !r.source_dead_),
              "a transfer is accepted exactly while it can make this node the owner");
    invariant(r.incoming_.arrived() == 0 || incoming || r.state_ == RegionState::frozen,
              "a partial transfer ends with its move");
    invariant(!r.vacated_ || r.state_ == RegionState::none, "a vacated region has no shard");
    invariant(r.held_.empty() || r.stopping_ || incoming || (fencing && r.takes()) || r.keeps(),
              "messages are buffered only while something will release them");
  }

 private:
  const Region& region_;
  Generation before_;
};

// --- messages and fences that arrive directly ---

Region::Verdict Region::arrive_elsewhere() {
  if (!takes()) return Verdict::not_here;
  if (parked() < parked_limit_) return Verdict::park;
  rare_.hit(Mark::held_full);
  return Verdict::overflow;
}

void Region::park(Parked message, Outputs& out) {
  if ((passes() || state_ == RegionState::sending) && !own_fence_.is_open()) {
    outgoing_.append(std::move(message), out);
  } else {
    held_.hold(std::move(message));
  }
}

void Region::on_fence(const PassingFence& fence, Outputs& out) {
  const bool of_region = fence.id >= kOwnFenceIds && fence.sender != self_.value;
  if (of_region && follows_own_fence(fence.passed)) return pass_behind(fence, out);
  switch (state_) {
    case RegionState::owner:
      // While stopping, an answer is right too: the sender's earlier messages are here.
      if (!stopping_ && generation_ < fence.generation && fence.target != self_) {
        out.emplace_back(PassFence{fence.target, fence});
        rare_.hit(Mark::fence_to_named_owner);
        return;
      }
      [[fallthrough]];
    case RegionState::incoming:
      return answer_fence(fence, out);
    case RegionState::sending:
    case RegionState::forward:
    case RegionState::frozen:
      if (!takes()) break;
      if (of_region && fence.target.value == fence.sender) give_way(out);
      // Where the buffer is full, or we wait for a fence ourselves, the sender asks again: an open
      // fence is repeated.
      if (!own_fence_.is_open() && parked() < parked_limit_) return outgoing_.append(fence, out);
      rare_.hit(Mark::fence_dropped);
      return;
    case RegionState::none:
      if (keeps()) return held_.hold(fence);
      break;
  }
  // Nothing of this sender waits here, so the named owner is the right way on.
  rare_.hit(Mark::fence_at_nobody);
  out.emplace_back(AnswerFence{fence, fence.target, fence.generation, false});
}

// A node that has taken the shard back sends our fence round behind its own, so we cannot wait for
// ours first. The old route is still open, and `go_past` starts again.
void Region::give_way(Outputs& out) {
  if (state_ != RegionState::forward || !own_fence_.is_open()) return;
  const Checked checked(*this);
  own_fence_.abandon();
  past_.reset();
  after_own_fence(out);
}

// After the answer a node sends straight here, behind what is held. A client's next message may be
// proxied by a node that still sends through a former owner, and what that one forwards overtakes
// what is held. A stopping owner holds forwarded messages too, so it can answer at once.
void Region::answer_fence(const PassingFence& fence, Outputs& out) {
  const bool of_client = fence.sender != fence.origin.value;
  if (!of_client || (held_.messages() == 0 && !own_fence_.is_open()) || stopping_) {
    out.emplace_back(AnswerFence{fence, self_, generation_, false});
    return;
  }
  rare_.hit(Mark::client_fence_waits);
  held_.hold(fence);
}

// The wait is over. An owner delivers, a forwarder passes on, and any other region refuses.
void Region::release_held(Outputs& out) {
  invariant(state_ != RegionState::incoming && !(own_fence_.is_open() && takes()),
            "buffered messages never overtake a transfer or the own fence");
  for (Parked& message : held_.take_messages()) {
    if (passes()) {
      outgoing_.append(std::move(message), out);
    } else if (owns() && admit(message.sender, message.generation)) {
      out.emplace_back(DeliverParked{std::move(message)});
    } else {
      rare_.hit_if(owns(), Mark::held_too_old);
      out.emplace_back(FailParked{std::move(message), Errc::stale_owner});
    }
  }
  for (const PassingFence& fence : held_.take_fences()) on_fence(fence, out);
}

// --- commands of a coordinator ---

bool Region::passed(Generation generation) {
  const bool old = generation <= generation_ || generation <= frozen_;
  if (old) ++counters_.stale_commands;
  return old;
}

void Region::begin(Generation generation, NodeKey next, Outputs& out) {
  const Checked checked(*this);
  const bool known = (state_ == RegionState::sending || state_ == RegionState::forward) &&
                     generation == generation_;
  if (known) return;  // repeated; the stream is under way or done
  if (state_ != RegionState::owner || passed(generation)) {
    if (state_ != RegionState::owner) ++counters_.stale_commands;
    return;
  }
  if (plan_.refuses(generation)) {
    out.emplace_back(AnswerCoordinator{RegionAnswerKind::refused, generation});
    return;
  }
  if (own_fence_.is_open()) {
    rare_.hit(Mark::begin_waits_for_fence);
    return plan_.defer({generation, next});
  }
  if (next == self_) return renew(generation, out);  // an undo
  plan_.plan({generation, next});
  if (!std::exchange(stopping_, true)) out.emplace_back(StopEntities{});
}

void Region::refuse(Outputs& out) {
  if (!plan_.active()) return;
  plan_.refuse();
  out.emplace_back(AnswerCoordinator{RegionAnswerKind::refused, next_generation()});
}

void Region::on_term(Term term) {
  term_ = std::max(term_, term);
  plan_.on_term(term);
}

void Region::prepare(Generation generation, NodeKey from, Outputs& out) {
  if (state_ == RegionState::owner && generation_ == generation) {
    out.emplace_back(AnswerCoordinator{RegionAnswerKind::owned, generation});
    return;
  }
  if (state_ == RegionState::incoming && generation_ == generation) return;
  if (generation <= frozen_) {
    out.emplace_back(AnswerCoordinator{RegionAnswerKind::frozen, generation});
    return;
  }
  if (state_ == RegionState::owner || passed(generation)) return;
  become_incoming(generation, from, out);
}

void Region::freeze(Generation generation, Outputs& out) {
  const Checked checked(*this);
  if (state_ == RegionState::owner && generation <= generation_) {
    out.emplace_back(AnswerCoordinator{RegionAnswerKind::owned, generation_});
    return;
  }
  frozen_ = std::max(frozen_, generation);
  if (state_ == RegionState::incoming && generation_ <= frozen_) {
    // The old owner still has all that came of the transfer, and goes on as the owner; what came
    // here directly follows to it. If it is dead, both are lost.
    state_ = RegionState::frozen;
    rare_.hit(source_dead_ ? Mark::frozen_source_dead : Mark::transfer_frozen);
    incoming_.close_transfer();
    outgoing_.redirect(other_);
    if (source_dead_) incoming_.lose_arrived(out);
    if (source_dead_ || !own_fence_.is_open()) release_held(out);
  }
  out.emplace_back(AnswerCoordinator{RegionAnswerKind::frozen, generation});
}

void Region::rehome(Generation generation, Generation frozen, Outputs& out) {
  const Checked checked(*this);
  if (state_ == RegionState::owner && generation <= generation_) {
    out.emplace_back(AnswerCoordinator{RegionAnswerKind::owned, generation_});
    return;
  }
  if (generation <= frozen_ || generation < generation_) {
    ++counters_.stale_commands;
    rare_.hit(Mark::rehome_too_old);
    out.emplace_back(AnswerCoordinator{RegionAnswerKind::frozen, generation});
    return;
  }
  if (state_ == RegionState::owner) return renew(generation, out);
  if (state_ == RegionState::sending) {
    if (frozen == generation_) return take_back(generation, out);
    rare_.hit(Mark::next_owner_death_unheard);
    lose_outgoing(out);  // the next owner died, and its death was not heard of here yet
  }
  // If incoming, the old owner died before the tail.
  rare_.hit_if(state_ == RegionState::incoming, Mark::rehomed_while_incoming);
  lose_incoming(out);
  marks_.clear();
  incoming_.forget_source();  // what older owners still forward goes in its turn
  become_owner(generation);
  if (!own_fence_.is_open()) release_held(out);
  out.emplace_back(AnswerCoordinator{RegionAnswerKind::owned, generation});
}

void Region::become_owner(Generation generation) {
  invariant(frozen_ < generation, "a frozen generation is never owned");
  state_ = RegionState::owner;
  vacated_ = false;
  generation_ = generation;
  other_ = kNoNode;
  lost_to_ = kNoNode;
  past_.reset();
}

// The same entities go on under a newer generation, which calls off a move that they stop for.
void Region::renew(Generation generation, Outputs& out) {
  become_owner(generation);
  plan_.end();
  out.emplace_back(AnswerCoordinator{RegionAnswerKind::owned, generation});
}

// --- as the old owner ---

void Region::on_stopped(std::vector<SavedEntity> states, std::vector<Parked> unstarted,
                        Outputs& out) {
  const Checked checked(*this);
  if (!stopping_) {  // fenced meanwhile: nobody waits for these
    rare_.hit(Mark::fenced_while_stopping);
    for (Parked& message : unstarted) {
      out.emplace_back(FailParked{std::move(message), Errc::stale_owner});
    }
    return;
  }
  stopping_ = false;
  if (!plan_.active()) {  // called off before anything left: go on as the owner
    rare_.hit(Mark::stop_called_off);
    for (SavedEntity& entity : states) out.emplace_back(RestoreEntity{std::move(entity)});
    for (Parked& message : unstarted) out.emplace_back(DeliverParked{std::move(message)});
    return release_held(out);
  }
  state_ = RegionState::sending;
  generation_ = plan_.move().generation;
  other_ = plan_.move().next;
  plan_.end();
  // Whatever goes before the tail was accepted here and is not judged again: the marks may be newer
  // than the stamps of what still waits in the queue.
  for (Parked& message : held_.take_messages()) {
    if (admit(message.sender, message.generation)) {
      unstarted.push_back(std::move(message));
    } else {
      out.emplace_back(FailParked{std::move(message), Errc::stale_owner});
    }
  }
  outgoing_.start(other_, generation_, {marks_.take(), std::move(states), std::move(unstarted)},
                  out);
}

void Region::on_ack(NodeKey from, Generation generation) {
  if (state_ != RegionState::sending || from != other_ || generation != generation_) return;
  const Checked checked(*this);
  outgoing_.acknowledge();
  state_ = RegionState::forward;
}

// Rule 20: the next owner died with the transfer under way; what it did with it is not known.
void Region::lose_outgoing(Outputs& out) {
  outgoing_.lose(self_, out);
  state_ = RegionState::none;
  other_ = kNoNode;
}

// The coordinator gives the shard back under a new generation after the next owner was frozen, so
// nothing of the stream was handled there and all of it is still good.
void Region::take_back(Generation generation, Outputs& out) {
  rare_.hit(Mark::transfer_taken_back);
  become_owner(generation);
  bool accepted = true;  // until the tail
  for (StreamItem& item : outgoing_.take_back(out)) {
    if (std::holds_alternative<StreamTail>(item)) accepted = false;
    apply_item(std::move(item), accepted, out);
  }
  out.emplace_back(AnswerCoordinator{RegionAnswerKind::owned, generation});
}

void Region::go_past(NodeKey leaver, const TableEntry& owner, Outputs& out) {
  if (!passes() || other_ != leaver) return;
  const bool elsewhere = owner.owner != kNoNode && owner.owner != leaver && owner.owner != self_;
  if (!elsewhere || owner.generation <= generation_) return;
  const Checked checked(*this);
  past_ = owner;
  if (own_fence_.is_open()) return;
  own_fence_.open(leaver, outgoing_.generation());
  resend_own_fence(out);
}

// --- as a former owner without a successor ---

void Region::keep(Parked tell, Outputs& out) {
  invariant(vacated_, "only a vacated region keeps tells");
  tell.deadline = kNever;
  held_.hold(std::move(tell));
  if (held_.messages() == 1) place_kept({}, out);
}

void Region::place_kept(const TableEntry& entry, Outputs& out) {
  if (!keeps()) return;
  const Checked checked(*this);
  if (entry.owner == kNoNode || entry.owner == self_ || entry.generation <= generation_) {
    out.emplace_back(AnswerCoordinator{RegionAnswerKind::refused, generation_});
    return;
  }
  state_ = RegionState::forward;
  vacated_ = false;
  generation_ = entry.generation;
  other_ = entry.owner;
  outgoing_.redirect(other_);
  if (!own_fence_.is_open()) release_held(out);
}

void Region::give_up_kept(Outputs& out) {
  if (!keeps()) return;
  const Checked checked(*this);
  vacated_ = false;
  release_held(out);
}

// --- as the next owner ---

void Region::become_incoming(Generation generation, NodeKey from, Outputs& out) {
  const Checked checked(*this);
  if (state_ == RegionState::sending) {
    rare_.hit(Mark::move_back_is_ack);
    on_ack(other_, generation_);
  }
  if (passes()) {
    rare_.hit(Mark::forwarder_fences);
    // What we passed on earlier must be through before we take anything ourselves (rule 7).
    own_fence_.open(other_, outgoing_.generation());
    out.emplace_back(
        SendOwnFence{other_, {own_fence_.id(), self_.value, generation, self_, self_}});
  }
  if (state_ == RegionState::frozen) incoming_.drop_arrived();  // whoever had that has it still
  if (state_ == RegionState::incoming) {  // an older transfer will not be completed
    rare_.hit(Mark::transfer_replaced);
    lose_incoming(out);
  }
  state_ = RegionState::incoming;
  vacated_ = false;
  generation_ = generation;
  other_ = from;
  lost_to_ = kNoNode;
  source_dead_ = false;
  past_.reset();
  incoming_.open_transfer({from, generation});
}

// The transfer will not be completed.
void Region::lose_incoming(Outputs& out) {
  incoming_.close_transfer();
  incoming_.lose_arrived(out);
}

// An item of an unknown stream. Returns whether it has opened a transfer.
bool Region::open_stream(const StreamId& stream, std::uint64_t index, Outputs& out) {
  const auto& [from, generation] = stream;
  if (generation <= generation_ || generation <= frozen_ || generation.term < term_) {
    ++counters_.stale_commands;
    rare_.hit(Mark::stream_too_old);
    return false;
  }
  // An owner from the other side of a split brain may hear of a newer generation here first. The
  // table would come too late, because the stream is sent only once.
  if (index == 0 && state_ == RegionState::owner) on_table({from, generation}, out);
  // The head implies PREPARE; anything else without it is a leftover of a broken link.
  if (index != 0 || state_ == RegionState::owner) {
    ++counters_.stream_gaps;
    rare_.hit(Mark::stream_gap);
    return false;
  }
  rare_.hit(Mark::head_is_prepare);
  become_incoming(generation, from, out);
  return true;
}

void Region::on_item(NodeKey from, Generation generation, std::uint64_t index, StreamItem item,
                     Outputs& out) {
  using Item = IncomingStreams::Item;
  if (!generation.known()) return take_forwarded(false, std::move(item), out);
  const StreamId stream{from, generation};
  if (!incoming_.knows(stream) && !open_stream(stream, index, out)) return;
  const bool tail = std::holds_alternative<StreamTail>(item);
  const Item kind = incoming_.accept(stream, index, tail);
  if (kind == Item::early || kind == Item::forwarded_after_gap) {
    ++counters_.stream_gaps;
    rare_.hit(Mark::stream_gap);
  }
  switch (kind) {
    case Item::of_transfer:
      if (tail) return end_of_stream(index, out);
      if (std::holds_alternative<PassingFence>(item)) return apply_item(std::move(item), true, out);
      return incoming_.keep(std::move(item));
    case Item::forwarded:
    case Item::forwarded_after_gap:
      return take_forwarded(incoming_.is_source(stream), std::move(item), out);
    case Item::repeated_tail:
      out.emplace_back(AckStream{from, generation, index});  // rule 10
      rare_.hit(Mark::ack_repeated);
      if (owns() && generation_ == generation) {
        out.emplace_back(AnswerCoordinator{RegionAnswerKind::owned, generation});
      }
      [[fallthrough]];
    case Item::repeated:
      ++counters_.stream_repeats;
      return;
    case Item::early:
      return;
  }
}

// Rule 9: the instant at which the shard is ours.
void Region::end_of_stream(std::uint64_t tail, Outputs& out) {
  const Checked checked(*this);
  const NodeKey from = other_;
  const Generation generation = generation_;
  become_owner(generation);
  for (StreamItem& item : incoming_.take_arrived()) apply_item(std::move(item), true, out);
  if (!own_fence_.is_open()) release_held(out);
  out.emplace_back(AckStream{from, generation, tail});
  out.emplace_back(AnswerCoordinator{RegionAnswerKind::owned, generation});
}

// `accepted`: the former owner has checked the message against its sender's mark.
void Region::apply_item(StreamItem item, bool accepted, Outputs& out) {
  std::visit(
      Overloaded{[&](StreamHead& head) { marks_.put(head.marks); },
                 [&](SavedEntity& entity) { out.emplace_back(RestoreEntity{std::move(entity)}); },
                 [&](Parked& message) {
                   invariant(owns(), "only an owner delivers messages");
                   if (stopping_) {
                     held_.hold(std::move(message));
                   } else if (accepted || admit(message.sender, message.generation)) {
                     out.emplace_back(DeliverParked{std::move(message)});
                   } else {
                     out.emplace_back(FailParked{std::move(message), Errc::stale_owner});
                   }
                 },
                 [&](PassingFence& fence) {
                   if (fence.sender == self_.value && fence.id >= kOwnFenceIds) {
                     on_own_fence(fence.id, out);
                   } else {
                     out.emplace_back(AnswerFence{fence, self_, generation_, false});
                   }
                 },
                 [](StreamTail&) {}},
      item);
}

// What a former owner passes on after its transfer (rules 6 and 11), to us or to a node that left.
// Nodes that went through us twice, or that have not heard of our own move yet, come in here in
// every state.
void Region::take_forwarded(bool source, StreamItem item, Outputs& out) {
  auto* fence = std::get_if<PassingFence>(&item);
  if (fence != nullptr && fence->sender == self_.value && fence->id >= kOwnFenceIds) {
    return on_own_fence(fence->id, out);
  }
  auto* message = std::get_if<Parked>(&item);
  if (message == nullptr && fence == nullptr) return;
  const Generation mark = fence != nullptr ? fence->passed : message->passed;
  if (!source && follows_own_fence(mark)) return pass_behind(std::move(item), out);
  if (fence != nullptr) return on_fence(*fence, out);
  switch (state_) {
    case RegionState::owner:
      // Ahead of what is held behind our own fence, which is behind it or comes along with it.
      return apply_item(std::move(item), false, out);
    case RegionState::incoming:
    case RegionState::sending:
    case RegionState::forward:
    case RegionState::frozen:
      if (takes()) {
        rare_.hit_if(passes(), Mark::forwarded_again);
        return park(std::move(*message), out);
      }
      [[fallthrough]];
    case RegionState::none:
      rare_.hit(Mark::forwarded_to_nobody);
      out.emplace_back(FailParked{std::move(*message), Errc::stale_owner});
      return;
  }
}

// --- the own fence ---

// This region forwarded before, and what took that route is not known to be through. An item that
// is marked with the owner's generation has taken the route already.
bool Region::follows_own_fence(Generation mark) const {
  if (!own_fence_.is_open()) return false;
  return state_ == RegionState::incoming || (owns() && mark != generation_);
}

// While our own fence is on its way, what an older owner still forwards takes that way too: the
// node that it came from may have taken the shard again before us, and waits for it behind a fence
// of its own. Then that way is fenced once more. Once round is enough: whatever was ahead of it has
// come back too by then. An owner knows what has been round by its mark, which a next owner leaves:
// else the two would hand on each other's messages for ever.
void Region::pass_behind(StreamItem item, Outputs& out) {
  rare_.hit(Mark::passed_behind_fence);
  const auto mark = [this](Generation& passed) {
    if (state_ == RegionState::owner || !passed.known()) passed = generation_;
  };
  if (auto* message = std::get_if<Parked>(&item)) mark(message->passed);
  if (auto* fence = std::get_if<PassingFence>(&item)) mark(fence->passed);
  if (std::holds_alternative<Parked>(item)) own_fence_.on_followed();
  outgoing_.append_behind(own_fence_, std::move(item), out);
}

void Region::resend_own_fence(Outputs& out) {
  if (!own_fence_.is_open()) return;
  const TableEntry goal = past_.value_or(TableEntry{self_, generation_});
  out.emplace_back(SendOwnFence{
      own_fence_.via(), {own_fence_.id(), self_.value, goal.generation, goal.owner, self_}});
}

void Region::on_own_fence(std::uint64_t id, Outputs& out) {
  if (!own_fence_.awaits(id)) return;
  const Checked checked(*this);
  own_fence_.on_answer();
  if (!own_fence_.is_open()) return after_own_fence(out);
  rare_.hit(Mark::own_fence_again);
  resend_own_fence(out);
}

void Region::after_own_fence(Outputs& out) {
  if (passes() && past_.has_value()) {
    // If the owner behind the leaver died meanwhile, nobody is left to forward to, as after the
    // death of any next owner.
    const bool dead = past_->owner == kNoNode;
    rare_.hit(dead ? Mark::behind_leaver_dead : Mark::leaver_passed);
    state_ = dead ? RegionState::none : RegionState::forward;
    if (!dead) generation_ = past_->generation;
    other_ = past_->owner;
    past_.reset();
    outgoing_.redirect(other_);
    incoming_.drop_arrived();  // of a frozen transfer, which the leaver has taken back
  }
  if (state_ != RegionState::incoming && !vacated_) release_held(out);
  if (const auto move = plan_.take_deferred()) begin(move->generation, move->next, out);
}

// --- the world ---

void Region::on_table(const TableEntry& entry, Outputs& out) {
  if (entry.owner == self_ || entry.generation <= generation_) return;
  const Checked checked(*this);
  if (vacated_ && entry.owner == kNoNode) generation_ = entry.generation;
  // The old owner took all of it back.
  if (state_ == RegionState::frozen && !source_dead_) incoming_.drop_arrived();
  if (state_ == RegionState::incoming) {
    // The move was given up without us: a coordinator that could not reach us thought us dead.
    rare_.hit(Mark::incoming_abandoned);
    lose_incoming(out);
    state_ = RegionState::none;
    other_ = kNoNode;
    return release_held(out);
  }
  if (state_ == RegionState::sending) {
    rare_.hit(Mark::sending_overtaken);
    outgoing_.on_overtaken();
  }
  if (state_ != RegionState::owner) return;
  if (stopping_ && entry.generation == next_generation()) return;
  // Another owner was made without us: a partition or a death that was none (rule 13).
  const bool fenced = entry.owner != kNoNode;
  counters_.fenced += fenced ? 1 : 0;
  rare_.hit(fenced ? Mark::fenced_by_table : Mark::dropped_unhosted);
  state_ = RegionState::none;
  vacated_ = !fenced;
  stopping_ = false;
  plan_.end();
  generation_ = entry.generation;
  marks_.clear();
  out.emplace_back(DropEntities{fenced});
  release_held(out);
}

void Region::on_dead(NodeKey node, Outputs& out) {
  const Checked checked(*this);
  if (past_.has_value() && past_->owner == node) past_ = TableEntry{};
  if (own_fence_.goes_through(node)) {
    rare_.hit(Mark::own_fence_path_died);
    own_fence_.abandon();
    after_own_fence(out);
  }
  plan_.on_dead(node);
  incoming_.on_dead(node);
  marks_.retire(node.value);
  if (other_ != node) return;
  if (state_ == RegionState::sending || state_ == RegionState::forward) lost_to_ = node;
  if (state_ == RegionState::sending) {
    rare_.hit(Mark::next_owner_died);
    lose_outgoing(out);
  }
  if (state_ == RegionState::forward) state_ = RegionState::none;
  if (state_ != RegionState::incoming && state_ != RegionState::frozen) return;
  source_dead_ = true;
  if (state_ != RegionState::frozen) return;
  incoming_.lose_arrived(out);
  release_held(out);
}

void Region::on_link_reset(NodeKey node, Outputs& out) {
  if (incoming_.repeat_ack(node, out)) rare_.hit(Mark::ack_on_new_session);
  if (state_ != RegionState::sending || other_ != node) return;
  rare_.hit(Mark::stream_resent);
  outgoing_.resend(out);
}

void Region::expire(Time now, Outputs& out) {
  const Checked checked(*this);
  if (held_.expire(now, out) > 0) rare_.hit(Mark::held_expired);
  if (!outgoing_.ack_overdue(now)) return;
  rare_.hit(Mark::overtaken_given_up);
  lose_outgoing(out);
}

std::string Region::state_text() const {
  static constexpr const char* kNames[] = {"none",    "owner",    "sending",
                                           "forward", "incoming", "frozen"};
  const auto generation_text = [](Generation generation) {
    return std::to_string(generation.term.value) + "." + std::to_string(generation.claimant.value) +
           "." + std::to_string(generation.counter);
  };
  std::string text = kNames[static_cast<int>(state_)];
  text += " g=" + generation_text(generation_);
  if (stopping_) text += " stopping->" + std::to_string(next().value);
  if (other_ != kNoNode) text += " other=" + std::to_string(other_.value);
  text += " held=" + std::to_string(held_.messages()) +
          " arrived=" + std::to_string(incoming_.arrived()) +
          " retained=" + std::to_string(outgoing_.retained()) +
          " sent=" + std::to_string(outgoing_.sent());
  if (own_fence_.is_open()) text += " own_fence->" + std::to_string(own_fence_.via().value);
  return text + incoming_.state_text();
}

}  // namespace shardbus::core
