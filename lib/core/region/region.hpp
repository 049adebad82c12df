// The owner's side of one shard: may a message be handled here, and how does the shard move away
// or arrive.
//
// Decides the states none, owner, sending, forward, incoming and frozen, by the numbered rules of
// NODES.md "Handoff". Its parts keep the streams, the fence and the buffers. Invariants:
//  - a message is handed to the entities only in state owner;
//  - a generation once frozen or passed is never owned here;
//  - what is handed on keeps the order in which it arrived.
// Commands and stream items of older generations are counted and have no effect.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/marks.hpp"
#include "core/region/incoming_streams.hpp"
#include "core/region/move_plan.hpp"
#include "core/region/outgoing_stream.hpp"
#include "core/region/own_fence.hpp"
#include "core/region/region_buffer.hpp"
#include "core/region/region_types.hpp"
#include "core/region/sender_marks.hpp"

namespace shardbus::core {

struct RegionCounters {
  std::uint64_t stale_commands = 0;  // of a generation or term passed
  std::uint64_t stale_messages = 0;  // refused by a sender's mark (rule 12)
  std::uint64_t stream_repeats = 0;  // items seen before
  std::uint64_t stream_gaps = 0;     // items that came too early: the link lost some
  std::uint64_t fenced = 0;          // higher generation appeared without a handoff
};

class Region {
 public:
  using Outputs = RegionOutputs;

  Region(NodeKey self, std::uint32_t parked_limit) : parked_limit_(parked_limit), self_(self) {}

  // What to do with a message that arrived for this shard.
  enum class Verdict : std::uint8_t {
    deliver,   // hand it to the entities now
    park,      // call `park` with an owned copy: it is held, or passed on in the stream
    stale,     // refuse with stale_owner: not delivered
    overflow,  // refuse with overloaded: not delivered
    not_here,  // this node knows nothing of the shard
  };
  // The hot path: state owner costs a comparison and a look at the sender's mark.
  Verdict arrive(std::uint64_t sender, Generation stamped) {
    if (!serves()) return arrive_elsewhere();
    return admit(sender, stamped) ? Verdict::deliver : Verdict::stale;
  }
  void park(Parked message, Outputs& out);
  // Delivers what is held because of a stop, for `on_stopped` to return unless it was needed.
  void release_while_stopping(Outputs& out) {
    if (stopping_) release_held(out);
  }
  void on_fence(const PassingFence& fence, Outputs& out);

  // --- commands of a coordinator; `generation.term` must not be older than one seen (rule 2) ---
  void begin(Generation generation, NodeKey next, Outputs& out);
  void prepare(Generation generation, NodeKey from, Outputs& out);
  void freeze(Generation generation, Outputs& out);
  // `frozen`: the move of that generation was called off before it took effect.
  void rehome(Generation generation, Generation frozen, Outputs& out);

  // A newer term began, and its coordinator is told of our state: what an older one ordered and did
  // not happen yet must not happen any more (rules 2 and 24).
  void on_term(Term term);

  // While stopping: the move would lose state. It is called off, and its BEGIN is refused from now
  // on. `on_stopped` must still follow.
  void refuse(Outputs& out);
  // All handlers of the shard are done: the states to take along, and what was never started.
  void on_stopped(std::vector<SavedEntity> states, std::vector<Parked> unstarted, Outputs& out);

  // --- the stream, from the old owner ---
  void on_item(NodeKey from, Generation generation, std::uint64_t index, StreamItem item,
               Outputs& out);
  void on_ack(NodeKey from, Generation generation);

  // The next owner leaves in good order, and `owner` has the shard now: what still comes here goes
  // there straight, once all that went through the leaver is through (rule 11).
  void go_past(NodeKey leaver, const TableEntry& owner, Outputs& out);

  // --- after the shard was taken away for want of a host (rule 26) ---
  // Buffers a tell that still came here, and asks the coordinator to give the shard back.
  void keep(Parked tell, Outputs& out);
  // Asks again, or forwards the tells if `entry` names another owner.
  void place_kept(const TableEntry& entry, Outputs& out);
  // Fails the tells with stale_owner, and keeps no later ones.
  void give_up_kept(Outputs& out);
  [[nodiscard]] bool may_keep() const { return vacated_; }
  [[nodiscard]] bool keeps() const { return vacated_ && held_.messages() > 0; }

  // --- the world ---
  void on_own_fence(std::uint64_t id, Outputs& out);  // answered, or its path lost
  void on_table(const TableEntry& entry, Outputs& out);
  void on_dead(NodeKey node, Outputs& out);
  // The session to `node` was replaced: whatever is not acknowledged is sent again (rule 11). It
  // must leave before newer items that waited for the session: behind a gap they would be lost.
  void on_link_reset(NodeKey node, Outputs& out);
  // Sends the own fence again if it is open: its path or its answer may have been lost (rule 18).
  void resend_own_fence(Outputs& out);
  // A client or worker is gone: its mark is not needed any more.
  void forget_sender(std::uint64_t sender) { marks_.retire(sender); }
  void on_sender_back(std::uint64_t sender) { marks_.on_return(sender); }
  // Drops what is held past its deadline (rule 19), and a transfer that was overtaken.
  void expire(Time now, Outputs& out);

  [[nodiscard]] RegionState state() const { return state_; }
  [[nodiscard]] Generation generation() const { return generation_; }
  [[nodiscard]] NodeKey other() const { return other_; }
  // None: the dead node that had the shard from us, under `generation()`. A coordinator has to
  // know, or it takes an older move, whose ACK was lost, for one that never ended.
  [[nodiscard]] NodeKey lost_to() const { return lost_to_; }
  [[nodiscard]] bool stopping() const { return stopping_; }
  // While stopping: the move's target, or this node if the move was called off.
  [[nodiscard]] NodeKey next() const { return plan_.active() ? plan_.move().next : self_; }
  [[nodiscard]] Generation next_generation() const { return plan_.move().generation; }
  // Whether a stream of that generation could still make this node the owner.
  [[nodiscard]] bool may_receive(Generation move) const {
    if (state_ == RegionState::incoming && generation_ == move) return true;
    return !owns() && generation_ < move && frozen_ < move && term_ <= move.term;
  }
  [[nodiscard]] bool owns() const { return state_ == RegionState::owner; }
  // It owns the shard, and holds no message back.
  [[nodiscard]] bool serves() const { return owns() && !stopping_ && !own_fence_.is_open(); }
  // What others send through here goes there, now or once our fence is through.
  [[nodiscard]] bool passes_to(NodeKey node) const {
    return passes() && (other_ == node || (past_ && past_->owner == node));
  }
  // Whether messages that this region sent through that node may still be on their way.
  [[nodiscard]] bool fences_through(NodeKey node) const { return own_fence_.goes_through(node); }
  // What comes here goes on to `other()`: to the next owner after our ACK, or back to the old one
  // that still has everything after our part of a move was frozen.
  [[nodiscard]] bool passes() const {
    return state_ == RegionState::forward || (state_ == RegionState::frozen && !source_dead_);
  }
  // Whether messages of this shard are for the region, and not for this node's route.
  [[nodiscard]] bool takes() const {
    return passes() || state_ == RegionState::owner || state_ == RegionState::sending ||
           state_ == RegionState::incoming;
  }
  [[nodiscard]] std::size_t parked() const {
    return held_.messages() + incoming_.arrived() + outgoing_.retained();
  }
  [[nodiscard]] const RegionCounters& counters() const { return counters_; }
  [[nodiscard]] const Marks& marks() const { return rare_; }
  [[nodiscard]] std::string state_text() const;

 private:
  class Checked;

  bool admit(std::uint64_t sender, Generation stamped) {
    if (marks_.admit(sender, stamped)) return true;
    ++counters_.stale_messages;
    rare_.hit(Mark::stale_stamp_refused);
    return false;
  }
  Verdict arrive_elsewhere();
  bool passed(Generation generation);

  // --- changes of state ---
  void become_owner(Generation generation);
  void renew(Generation generation, Outputs& out);
  void become_incoming(Generation generation, NodeKey from, Outputs& out);
  bool open_stream(const StreamId& stream, std::uint64_t index, Outputs& out);
  void end_of_stream(std::uint64_t tail, Outputs& out);
  void take_back(Generation generation, Outputs& out);
  void lose_outgoing(Outputs& out);
  void lose_incoming(Outputs& out);
  void give_way(Outputs& out);
  void after_own_fence(Outputs& out);

  // --- where a message or fence goes in each state ---
  void take_forwarded(bool source, StreamItem item, Outputs& out);
  void apply_item(StreamItem item, bool accepted, Outputs& out);
  [[nodiscard]] bool follows_own_fence(Generation mark) const;
  void pass_behind(StreamItem item, Outputs& out);
  void answer_fence(const PassingFence& fence, Outputs& out);
  void release_held(Outputs& out);

  // First what every message asks, in one place.
  RegionState state_ = RegionState::none;
  bool stopping_ = false;     // owner: BEGIN taken, handlers still run
  bool source_dead_ = false;  // incoming, frozen: `other_` is dead
  bool vacated_ = false;      // none: it was the owner, and had no successor
  std::uint32_t parked_limit_;
  OwnFence own_fence_;
  SenderMarks marks_;
  Generation generation_;  // owner: own; sending, forward, incoming: of the move
  NodeKey self_;
  NodeKey other_;                   // sending, forward: next; incoming: from
  NodeKey lost_to_;                 // none: see lost_to()
  Term term_;                       // streams of an older one do not begin any more
  Generation frozen_;               // never own this or an older one
  std::optional<TableEntry> past_;  // passing, own fence open: who is the next one behind it
  MovePlan plan_;
  OutgoingStream outgoing_;
  IncomingStreams incoming_;
  RegionBuffer held_;
  RegionCounters counters_;
  Marks rare_;
};

}  // namespace shardbus::core
