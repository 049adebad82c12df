#include "core/coordinator/recovery.hpp"

#include <algorithm>

namespace shardbus::coordinator {

void Recovery::start_collecting(const AllocationTable& known) {
  tenure_.mode = Mode::collecting;
  collecting_since_ = kNever;
  book_.start_term(known);
  members_.expect_reports();
  formers_.clear();
  ask_at_ = Time{};
}

void Recovery::ask_reports(Time now, std::vector<Output>& out) {
  members_.excuse_dead();
  if (members_.missing().empty()) return;
  if (now >= ask_at_) {
    for (const NodeKey key : members_.missing()) {
      if (members_.usable(key))
        out.emplace_back(AskReport{key, ReportRequest{tenure_.term, tenure_.config.self}});
    }
    ask_at_ = now + tenure_.config.resend;
  }
  tenure_.wake_at(ask_at_);
}

void Recovery::note_report(const RegionReport& report) {
  const bool mine =
      !tenure_.stopped && report.term == tenure_.term && report.claimant == tenure_.config.self;
  const bool lets_go = mine && formers_.awaits(report.node);
  if (lets_go) formers_.note_former(report);
  if (!mine || !members_.note_reported(report.node)) {
    tenure_.ignored_reports += lets_go ? 0 : 1;
    return;
  }
  tenure_.rare.hit_if(tenure_.mode == Mode::active, Mark::report_late);
  tenure_.dirty = true;
  for (const ReportedShard& line : report.shards) {
    Type* type = book_.ensure_type(line.shard.type, line.shard_count);
    if (type == nullptr || line.shard.shard.value >= type->count() + kCutsMax) continue;
    type->grow(line.shard.shard)
        .claims.push_back(Claim{report.node, line.state, line.generation, line.other});
  }
  for (const TypeMap& known : report.maps) {
    if (Type* type = book_.ensure_type(known.type, known.shard_count)) learn_map(*type, known.map);
  }
}

// A member that has not reported may own the shards that the map adds.
void Recovery::learn_map(Type& type, const PartitionMap& map) {
  type.map.learn(map);
  while (type.shards.size() < slots_of(type.map.type().map, type.count()))
    type.shards.emplace_back().held = true;
}

void Recovery::rebuild(Time now, std::vector<Output>& out) {
  const bool waits = std::any_of(members_.missing().begin(), members_.missing().end(),
                                 [this](NodeKey key) { return members_.usable(key); });
  if (waits) return;
  // Reports have all entries; what operators ordered is in the newest table alone.
  collecting_since_ = std::min(collecting_since_, now);
  const Time patience = collecting_since_ + tenure_.config.table_patience;
  if (members_.view().newer_table && now < patience) {
    tenure_.wake_at(patience);
    return;
  }
  tenure_.mode = Mode::active;
  for (auto& [name, type] : book_.types()) {
    for (std::uint32_t i = 0; i < type.shards.size(); ++i) {
      resolve(now, ShardName{name, ShardId{i}}, type.shards[i]);
    }
  }
  out.emplace_back(Note{"coordinator.rebuilt", "term " + std::to_string(tenure_.term.value) + ", " +
                                                   std::to_string(book_.types().size()) +
                                                   " types"});
}

// A late report, or the end of a member that could not be asked, settles what was held.
void Recovery::resolve_pending(Time now) {
  for (auto& [name, type] : book_.types()) {
    for (std::uint32_t i = 0; i < type.shards.size(); ++i) {
      Shard& shard = type.shards[i];
      if (shard.op.kind != OpKind::none || (!shard.held && shard.claims.empty())) continue;
      resolve(now, ShardName{name, ShardId{i}}, shard);
      if (members_.missing().empty() && !shard.held) shard.claims.clear();
    }
  }
}

// The living node that still has the shard's state: the owner or sender of the highest generation.
NodeKey Recovery::keeper_of(const Shard& shard) const {
  NodeKey keeper;
  Generation best;
  for (const Claim& claim : shard.claims) {
    const bool owns = claim.state == RegionState::owner;
    if ((!owns && claim.state != RegionState::sending) || !members_.alive(claim.node)) continue;
    // Of one generation the owner has it: whoever still sends has not seen the ack yet.
    const bool better = owns ? claim.generation >= best : claim.generation > best;
    if (!better) continue;
    best = claim.generation;
    keeper = claim.node;
  }
  return keeper;
}

// The table here may have missed the last moves; it must not go back behind them meanwhile.
void Recovery::learn_owner(const ShardName& name, Shard& shard) {
  for (const Claim& claim : shard.claims) {
    if (claim.state != RegionState::owner || !members_.alive(claim.node)) continue;
    if (claim.generation <= shard.entry.generation) continue;
    book_.set_entry(name, shard, TableEntry{claim.node, claim.generation}, Cause::reported);
  }
}

void Recovery::resolve(Time now, const ShardName& name, Shard& shard) {
  shard.held = false;
  learn_owner(name, shard);
  Claim top;  // what the table says, unless somebody reports a generation at least as high
  top.node = shard.entry.owner;
  top.generation = shard.entry.generation;
  bool reported = false;
  const auto strength = [](RegionState state) { return state == RegionState::owner ? 1 : 0; };
  for (const Claim& claim : shard.claims) {
    const bool better = claim.generation > top.generation ||
                        (claim.generation == top.generation &&
                         (!reported || strength(claim.state) > strength(top.state)));
    if (!better) continue;
    top = claim;
    reported = true;
  }
  if (reported && resolve_open_claim(now, name, shard, top, keeper_of(shard))) return;
  if (top.node == kNoNode) {
    for (const Claim& claim : shard.claims) {  // it has not seen that table
      if (claim.state == RegionState::owner) formers_.wait_for_former(now, shard, claim.node);
    }
  }
  const Generation& known = shard.entry.generation;
  if (known.term == tenure_.term && known.claimant == tenure_.config.self)
    return;  // newer than any report
  const NodeKey owner = top.node;
  if (owner == kNoNode) {
    shard.held = members_.somebody_is_missing();
    return;
  }
  if (!members_.alive(owner)) return;  // .schedule() gives it a new home
  if (contains(members_.missing(), owner)) {
    shard.held = true;
    return;
  }
  // Its owner reported, and not this shard: nobody who was heard has it.
  if (!reported) {
    tenure_.rare.hit(Mark::owner_let_go);
    book_.set_entry(name, shard, TableEntry{kNoNode, shard.entry.generation}, Cause::lost);
    shard.held = members_.somebody_is_missing();
  }
}

// Whether somebody who merely cannot be heard may have what the highest claim is about: to freeze
// that claim, or to give the shard away, would take it from a living owner. Only its report or its
// end tells.
bool Recovery::waits_for_partner(const Shard& shard, const Claim& top, NodeKey keeper) const {
  switch (top.state) {
    case RegionState::incoming:
    case RegionState::frozen:
    case RegionState::sending:
      return members_.unheard(top.other) ||
             (keeper == kNoNode && members_.unheard(shard.entry.owner));
    case RegionState::owner:
    case RegionState::forward:
    case RegionState::none:
      return false;
  }
  return false;
}

// Returns whether the highest reported claim settles the matter.
bool Recovery::resolve_open_claim(Time now, const ShardName& name, Shard& shard, const Claim& top,
                                  NodeKey keeper) {
  if (waits_for_partner(shard, top, keeper)) {
    tenure_.rare.hit(Mark::partner_unheard);
    shard.held = true;
    return true;
  }
  switch (top.state) {
    case RegionState::owner:
      book_.set_entry(name, shard, TableEntry{top.node, top.generation}, Cause::reported);
      return true;
    case RegionState::incoming:
      // Where the old owner is dead, its name says that nobody else can have the shard.
      handoffs_.start_freeze(now, shard, top.node, top.generation,
                             keeper != kNoNode ? keeper : top.other);
      return true;
    case RegionState::sending:
    case RegionState::forward: {
      const bool next_alive = members_.alive(top.other);
      if (members_.unheard(top.other)) {
        // It gave the shard away to a node that cannot be asked now.
        tenure_.rare.hit(Mark::given_to_unheard);
        book_.set_entry(name, shard, TableEntry{top.other, top.generation}, Cause::reported);
        shard.held = true;
      } else if (next_alive) {
        handoffs_.start_freeze(now, shard, top.other, top.generation, keeper);
      } else if (!homes_.may_rehome(name.type, top.other)) {
        shard.held = true;  // its next owner may have got it, and still run it
      } else if (keeper != kNoNode) {
        handoffs_.start(now, shard, OpKind::rehome, kNoNode, keeper, kNoNode, Cause::undone);
      } else {
        book_.set_entry(name, shard, TableEntry{kNoNode, top.generation}, Cause::lost);
      }
      return true;
    }
    case RegionState::frozen:
      tenure_.rare.hit(Mark::reported_frozen);
      if (keeper != kNoNode) {
        handoffs_.start(now, shard, OpKind::rehome, kNoNode, keeper, kNoNode, Cause::undone)
            .frozen = top.generation;
      } else if (!members_.alive(shard.entry.owner) || shard.entry.generation < top.generation) {
        book_.set_entry(name, shard, TableEntry{kNoNode, top.generation}, Cause::lost);
        shard.held = members_.somebody_is_missing();
      }
      return true;
    case RegionState::none:
      return false;
  }
  return false;
}

}  // namespace shardbus::coordinator
