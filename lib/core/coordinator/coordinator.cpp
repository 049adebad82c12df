#include "core/coordinator/coordinator.hpp"

#include <algorithm>
#include <utility>

#include "base/model/table.hpp"
#include "base/overloaded.hpp"

namespace shardbus::coordinator {
namespace {

constexpr std::size_t kMoveTimes = 64;
// Looking at every shard is dear, and needless while nothing has changed: this is a net.
constexpr Duration kLook = std::chrono::seconds(1);

bool same_host(HostedType a, const HostedType& b) {
  a.workers.unmet = b.workers.unmet;
  return a == b;
}

bool same_homes(const std::vector<Peer>& a, const std::vector<Peer>& b) {
  return std::equal(a.begin(), a.end(), b.begin(), b.end(), [](const Peer& x, const Peer& y) {
    return x.key == y.key && x.state == y.state && x.leaving == y.leaving &&
           std::ranges::equal(x.hosts, y.hosts, same_host);
  });
}

}  // namespace

std::vector<Output> Coordinator::step(Time now, const Input& input) {
  std::vector<Output> out;
  std::visit(Overloaded{[&](const Decide& i) { decide(i); }, [&](const Stop&) { stopped_ = true; },
                        [&](const View& i) { set_view(i); },
                        [&](const RegionReport& i) { note_report(i); },
                        [&](const RegionAnswer& i) { note_answer(now, i); },
                        [&](const Order& i) { out.emplace_back(order(now, i)); },
                        [&](const PartitionAnswer& i) { note_partitioned(i); },
                        [&](const StoredMaps& i) { stored_maps_.note(i.types); },
                        [&](const Busy& i) { balancer_.note(now, i, peers_, holdings()); },
                        [&](const Tick&) { tick(now, out); }},
             input);
  return out;
}

// A gap in the same term loses nothing: nobody else can have decided in it, so ops go on.
void Coordinator::decide(const Decide& input) {
  const bool resumes = std::exchange(stopped_, false);
  if (mode_ != Mode::idle && term_ == input.term) {
    // The last words of the coordinator before us may come while reports are still missing.
    const bool newer = mode_ == Mode::collecting && table_.version < input.known.version;
    if (newer) adopt(input.known);
    dirty_ = dirty_ || resumes || newer;
    return;
  }
  dirty_ = true;
  term_ = input.term;
  balancer_ = {};
  changes_.clear();
  changed_maps_.clear();
  orders_changed_ = false;
  ordered_by_.clear();  // others may have decided meanwhile, and undone or repeated the orders
  pinned_by_.clear();
  resumed_by_.clear();
  start_collecting(input.known);
}

void Coordinator::set_view(const View& view) {
  const bool same = view.peers == peers_ && view.first_homes == first_homes_ &&
                    view.strict_homes == strict_homes_ && view.newer_table == newer_table_;
  if (same) return;
  if (!same_homes(peers_, view.peers)) {
    end_rests();
    retry_refused();
    end_levelling_orders();
  }
  peers_ = view.peers;
  first_homes_ = view.first_homes;
  strict_homes_ = view.strict_homes;
  newer_table_ = view.newer_table;
  dirty_ = true;
}

// When nodes come or go what was balanced is not so any more, and what has moved may move again:
// also what fled from a node that left or was drained, and is here again.
void Coordinator::end_rests() {
  for (auto& [name, type] : types_) {
    for (Shard& shard : type.shards) {
      if (!shard.rests_by_order) shard.rests_until = Time{};
    }
  }
}

// Another host or an operator may have removed the cause.
void Coordinator::retry_refused() {
  for (auto& [name, type] : types_) {
    for (Shard& shard : type.shards) {
      shard.retry_at = {};
      shard.retry_wait = {};
    }
  }
}

void Coordinator::note_report(const RegionReport& report) {
  const bool mine = !stopped_ && report.term == term_ && report.claimant == config_.self;
  const bool lets_go = mine && contains(former_, report.node);
  if (lets_go) note_former(report);
  if (!mine || !erase(missing_, report.node)) {
    ignored_reports_ += lets_go ? 0 : 1;
    return;
  }
  rare_.hit_if(mode_ == Mode::active, Mark::report_late);
  dirty_ = true;
  for (const ReportedShard& line : report.shards) {
    Type* type = ensure_type(line.shard.type, line.shard_count);
    if (type == nullptr || line.shard.shard.value >= type->count() + kCutsMax) continue;
    type->grow(line.shard.shard)
        .claims.push_back(Claim{report.node, line.state, line.generation, line.other});
  }
  for (const TypeMap& known : report.maps) {
    if (Type* type = ensure_type(known.type, known.shard_count)) learn_map(*type, known.map);
  }
}

// A member that has not reported may own the shards that the map adds.
void Coordinator::learn_map(Type& type, const PartitionMap& map) {
  type.map.learn(map);
  while (type.shards.size() < slots_of(type.map.type().map, type.count()))
    type.shards.emplace_back().held = true;
}

void Coordinator::note_partitioned(const PartitionAnswer& answer) {
  const auto type = types_.find(answer.type.type);
  // A node with the feature cannot tell that another member lacks it.
  const bool readable = answer.ticket.known() || why_no_maps(peers_).empty();
  if (stopped_ || mode_ != Mode::active || type == types_.end() || !readable ||
      type->second.count() != answer.type.shard_count) {
    ++ignored_answers_;
    return;
  }
  dirty_ = true;
  type->second.map.on_answer(answer);
}

// Its report may have left before the table reached it: then it is asked again.
void Coordinator::note_former(const RegionReport& report) {
  dirty_ = true;
  std::vector<Shard*> kept;
  for (const ReportedShard& line : report.shards) {
    Shard* shard = line.state == RegionState::owner ? find(line.shard) : nullptr;
    if (shard != nullptr && shard->former == report.node) kept.push_back(shard);
  }
  for (auto& [name, type] : types_) {
    for (Shard& shard : type.shards) {
      if (shard.former == report.node) shard.former = kNoNode;
    }
  }
  for (Shard* shard : kept) shard->former = report.node;
  rare_.hit_if(!kept.empty(), Mark::former_still_owns);
  if (kept.empty()) erase(former_, report.node);
}

void Coordinator::note_answer(Time now, const RegionAnswer& answer) {
  Shard* shard = find(answer.shard);
  if (stopped_ || mode_ != Mode::active || shard == nullptr) {
    ++ignored_answers_;
    return;
  }
  if (answer.kind == RegionAnswerKind::progress || answer.kind == RegionAnswerKind::refused) {
    return note_from_old_owner(now, *shard, answer);
  }
  const Op& op = shard->op;
  bool fits = op.kind != OpKind::none && op.generation == answer.generation && op.to == answer.node;
  // A node may own the shard under a newer right than the one it was asked about.
  if (answer.kind == RegionAnswerKind::owned && op.kind != OpKind::none && op.to == answer.node) {
    fits = answer.generation >= op.generation;
    rare_.hit_if(answer.generation > op.generation, Mark::owned_anew);
  }
  if (config_.break_answer_unchecked && answer.kind == RegionAnswerKind::owned) fits = true;
  if (!fits) {
    ++ignored_answers_;
    rare_.hit(Mark::answer_ignored);
    return;
  }
  dirty_ = true;
  shard->claims.clear();  // what was reported is older than this answer
  switch (answer.kind) {
    case RegionAnswerKind::owned:
      confirm(now, answer.shard, *shard, answer);
      // A report that comes later has to be held against it: the owner's own may be from before.
      if (somebody_is_missing()) {
        shard->claims.push_back(Claim{answer.node, RegionState::owner, answer.generation, kNoNode});
      }
      return;
    case RegionAnswerKind::frozen: {
      // Undone: whoever kept the state goes on with it under a new generation.
      const NodeKey prefer = op.prefer;
      shard->op = Op{};
      rare_.hit(alive(prefer) ? Mark::undo_is_new_generation : Mark::frozen_without_keeper);
      if (alive(prefer)) {
        start(now, *shard, OpKind::rehome, kNoNode, prefer, kNoNode, Cause::undone).frozen =
            answer.generation;
      } else {
        set_entry(answer.shard, *shard, TableEntry{kNoNode, answer.generation}, Cause::undone);
        // Without a known keeper, whoever was not heard may be the owner.
        shard->held = prefer == kNoNode && somebody_is_missing();
      }
      return;
    }
    case RegionAnswerKind::progress:
    case RegionAnswerKind::refused:
      return;
  }
}

void Coordinator::note_from_old_owner(Time now, Shard& shard, const RegionAnswer& answer) {
  Op& op = shard.op;
  const bool fits =
      op.kind == OpKind::handoff && op.from == answer.node && op.generation == answer.generation;
  if (answer.kind == RegionAnswerKind::progress) {
    if (fits) op.advanced = now;
    if (fits && std::exchange(op.waiting, answer.waiting) != answer.waiting) dirty_ = true;
    // Its workers are still returning their states, and can host the type elsewhere only then.
    Time& unhosted = types_.at(answer.shard.type).unhosted_since;
    if (unhosted != kNever && shard.entry.owner == answer.node) unhosted = now;
    return;
  }
  if (!fits) {
    ++ignored_answers_;
    return;
  }
  const Peer* const owner = find(answer.node);
  shard.retry_wait = std::clamp(2 * shard.retry_wait, config_.retry_min, config_.retry_max);
  const bool leaves = owner != nullptr && owner->leaving;
  shard.retry_at = now + (leaves ? config_.retry_leaving : shard.retry_wait);
  dirty_ = true;
  start_freeze(now, shard, op.to, op.generation, op.from);
}

void Coordinator::confirm(Time now, const ShardName& name, Shard& shard,
                          const RegionAnswer& answer) {
  const Op op = std::exchange(shard.op, Op{});
  if (op.kind == OpKind::handoff) {
    shard.retry_at = {};
    shard.retry_wait = {};
    shard.rests_until = now + config_.cooldown;
    shard.rests_by_order = op.cause == Cause::ordered || op.cause == Cause::pinned;
    move_times_.push_back(now - op.started);
    if (move_times_.size() > kMoveTimes) move_times_.pop_front();
  }
  set_entry(name, shard, TableEntry{answer.node, answer.generation}, op.cause, op.actor);
}

Duration Coordinator::usual_move() const {
  if (move_times_.empty()) return Duration::zero();
  std::vector<Duration> times(move_times_.begin(), move_times_.end());
  std::sort(times.begin(), times.end());
  return times[times.size() / 2];
}

void Coordinator::set_entry(const ShardName& name, Shard& shard, const TableEntry& entry,
                            Cause cause, const std::string& actor) {
  shard.entry = entry;
  const auto count = types_.at(name.type).count();
  const TableEntry* published = find_entry(table_, name);
  if (published != nullptr ? *published == entry : entry == TableEntry{}) return;
  changes_.push_back(TableChange{name, count, entry, cause, actor});
  shardbus::set_entry(table_, changes_.back());
}

void Coordinator::tick(Time now, std::vector<Output>& out) {
  if (stopped_) {
    deadline_ = kNever;
    return;
  }
  if (!dirty_ && now < std::min(deadline_, next_look_)) return;
  next_look_ = now + kLook;
  deadline_ = kNever;
  ask_reports(now, out);
  note_strict();
  if (mode_ == Mode::collecting) rebuild(now, out);
  if (mode_ == Mode::active) {
    resolve_pending(now);
    schedule(now, out);
    publish(out);
    ask_former(now, out);
  }
  for (Note& note : notes_) out.emplace_back(std::move(note));
  notes_.clear();
  dirty_ = !out.empty();  // what was done may make more possible
}

void Coordinator::publish(std::vector<Output>& out) {
  if (changes_.empty() && changed_maps_.empty() && !new_version_ && !orders_changed_) return;
  new_version_ = false;
  TableDelta delta;
  delta.from = table_.version;
  table_.version = TableVersion{term_, config_.self, ++table_number_};
  delta.to = table_.version;
  delta.changes = std::move(changes_);
  changes_.clear();
  delta.maps = std::exchange(changed_maps_, {});
  delta.new_orders = std::exchange(orders_changed_, false);
  if (delta.new_orders) delta.orders = table_.orders;
  out.emplace_back(Publish{std::move(delta)});
}

const Peer* Coordinator::find(NodeKey key) const {
  for (const Peer& peer : peers_) {
    if (peer.key == key) return &peer;
  }
  return nullptr;
}

bool Coordinator::alive(NodeKey key) const {
  const Peer* peer = find(key);
  return peer != nullptr && !peer->dead;
}

bool Coordinator::usable(NodeKey key) const {
  const Peer* peer = find(key);
  return peer != nullptr && !peer->dead && peer->reachable;
}

Coordinator::Shard* Coordinator::find(const ShardName& name) {
  const auto type = types_.find(name.type);
  if (type == types_.end() || name.shard.value >= type->second.shards.size()) return nullptr;
  return &type->second.shards[name.shard.value];
}

// nullptr where the type is known with another count: the first one stays.
Coordinator::Type* Coordinator::ensure_type(const std::string& name, std::uint32_t shard_count) {
  const auto [found, added] = types_.try_emplace(name, name, shard_count);
  Type& type = found->second;
  // A member that has not reported may own shards of a type that this node hears of only now.
  const bool unsure = mode_ == Mode::active && !missing_.empty();
  for (std::size_t i = 0; added && unsure && i < shard_count; ++i) type.shards[i].held = true;
  return type.count() == shard_count ? &type : nullptr;
}

bool Coordinator::drained(NodeKey node) const {
  if (mode_ != Mode::active || contains(missing_, node)) return false;
  for (const auto& [name, type] : types_) {
    for (const Shard& shard : type.shards) {
      if (shard.entry.owner == node || shard.former == node) return false;
      if (shard.op.kind == OpKind::none) continue;
      if (shard.op.from == node || shard.op.to == node || shard.op.prefer == node) return false;
    }
  }
  return true;
}

std::vector<Handoff> Coordinator::handoffs() const {
  std::vector<Handoff> result;
  for (const auto& [name, type] : types_) {
    for (std::uint32_t i = 0; i < type.shards.size(); ++i) {
      if (type.shards[i].op.kind == OpKind::none) continue;
      result.push_back(Handoff{ShardName{name, ShardId{i}}, type.shards[i].op});
    }
  }
  return result;
}

bool Coordinator::repartitions() const {
  return !stopped_ &&
         std::ranges::any_of(types_, [](const auto& type) { return !type.second.map.idle(); });
}

std::vector<MapChange> Coordinator::map_changes() const {
  std::vector<MapChange> all;
  for (const auto& [name, type] : types_) {
    for (MapChange& change : type.map.changes()) all.push_back(std::move(change));
  }
  return all;
}

}  // namespace shardbus::coordinator
