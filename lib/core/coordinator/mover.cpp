#include "core/coordinator/mover.hpp"

#include <algorithm>
#include <utility>

#include "base/model/text.hpp"

namespace shardbus::coordinator {

namespace {

// A durable shard carries no state, but waits for a commit. Moves that run together share that
// commit, so each durable type has this limit, within Budget::durable, and none for each node.
constexpr std::size_t kDurableMoves = 64;
constexpr std::size_t kStrandedMoves = 64;

}  // namespace

// Gives back what of the budget is left.
std::size_t Mover::start_wanted(Time now, std::size_t budget) {
  for (auto& [name, type] : book_.types()) {
    for (Shard& shard : type.shards) {
      if (!shard.wanted || shard.op.kind != OpKind::none) continue;
      const PlannedMove move = *shard.wanted;
      if (type.map.ties(move.shard.shard)) continue;
      const Peer* to = members_.find(move.to);
      const bool possible = to != nullptr && !homes_.draining(*to) &&
                            homes_.may_own(*to, name, type.count()) &&
                            shard.entry.owner != move.to && members_.usable(shard.entry.owner);
      if (!possible) {
        if (shard.entry.owner != move.to) {
          tenure_.notes.push_back(
              Note{"coordinator.move_given_up",
                   shardbus::to_text(move.shard) + " to " + shardbus::to_text(move.to)});
        }
        shard.wanted.reset();
        continue;
      }
      if (shard.held || budget == 0) continue;
      --budget;
      handoffs_
          .start(now, shard, OpKind::handoff, shard.entry.owner, move.to, shard.entry.owner,
                 move.cause)
          .actor = shard.wanted_by;
      shard.wanted.reset();
    }
  }
  return budget;
}

void Mover::plan_type(Time now, const std::string& name, Type& type, Loads& totals,
                      Budget& budgets) {
  const bool durable = members_.is_durable(name);
  std::size_t& budget = durable ? budgets.durable : budgets.with_state;
  for (const Shard& shard : type.shards) {
    if (now < shard.rests_until) tenure_.wake_at(shard.rests_until);
    if (now < shard.retry_at) tenure_.wake_at(shard.retry_at);
  }
  type.needs.note(name, members_.peers());
  if (durable && budget == 0 && is_served(name, type)) return;
  PlacementSnapshot view = planning_.snapshot(now, name, type, totals, budget, type.steering);
  if (view.nodes.empty()) {
    for (const Peer& peer : members_.peers()) {
      if (homes_.has_last_worker(peer, name, type, totals))
        move_to_last_worker(now, type, peer.key, view);
    }
    return formers_.drop_unhosted(now, name, type, view);
  }
  type.unhosted_since = kNever;
  type.worker_due = {};
  if (view.nodes.size() == 1 &&
      std::find(view.owners.begin(), view.owners.end(), kNoNode) == view.owners.end()) {
    const NodeKey only = view.nodes.front().key;
    const bool all = std::all_of(view.owners.begin(), view.owners.end(),
                                 [only](NodeKey owner) { return owner == only; });
    if (all) return;
  }
  const std::size_t before = view.move_limit;
  std::size_t most = view.settings.rebalance.concurrency;
  if (durable && (most == 0 || most > kDurableMoves)) most = kDurableMoves;
  if (most > 0) {
    const auto open = static_cast<std::size_t>(std::ranges::count_if(
        type.shards, [](const Shard& shard) { return shard.op.counts_as_move(); }));
    view.move_limit = std::min(before, most - std::min(most, open));
  }
  prefer_stranded(now, type, view);
  if (durable) view.move_limit = std::min(view.move_limit, std::max<std::size_t>(before, 1));
  apply_plan(now, name, type, view, totals);
  std::size_t used = 0;
  for (std::size_t i = 0; i < type.shards.size(); ++i) {
    if (!view.fixed[i] && type.shards[i].op.kind == OpKind::handoff) ++used;
  }
  budget = before > used ? before - used : 0;
}

// Whether every shard has an owner that hosts it, so that its moves can wait.
bool Mover::is_served(const std::string& name, const Type& type) const {
  std::optional<NodeKey> last;
  return type.unhosted_since == kNever && std::ranges::all_of(type.shards, [&](const Shard& shard) {
           const NodeKey owner = shard.entry.owner;
           return std::exchange(last, owner) == owner ||
                  (members_.alive(owner) && !lost_host(owner, name));
         });
}

bool Mover::lost_host(NodeKey node, const std::string& type) const {
  const Peer* owner = members_.find(node);
  return owner != nullptr && !owner->dead && find_hosted(owner->hosts, type) == nullptr;
}

// A shard is stranded when its owner has no host for it any more. It serves nobody until it has
// moved, and the handlers that delay other moves may be waiting for it. So such shards go first,
// under a limit of their own.
void Mover::prefer_stranded(Time now, const Type& type, PlacementSnapshot& view) const {
  std::vector<bool> others = view.fixed;
  std::size_t waiting = 0, open = 0;
  for (std::size_t i = 0; i < others.size(); ++i) {
    const Op& op = type.shards[i].op;
    if (op.counts_as_move() && now < handoffs_.slow_at(op) && lost_host(op.from, view.type)) ++open;
    if (view.fixed[i] || view.owners[i] == kNoNode) continue;
    const auto is_owner = [&](const PlacementNode& node) { return node.key == view.owners[i]; };
    others[i] = std::ranges::any_of(view.nodes, is_owner) || !lost_host(view.owners[i], view.type);
    if (!others[i]) ++waiting;
  }
  if (waiting == 0) return;
  const std::size_t chosen = view.settings.rebalance.concurrency;
  const std::size_t most = chosen == 0 ? kStrandedMoves : std::min(chosen, kStrandedMoves);
  view.move_limit = most - std::min(most, open);
  view.fixed = std::move(others);
}

// No node that stays hosts the type, but a leaving one still has a worker for it. A shard is safer
// where it is than on that node, so it goes there only if that node's stop is waiting for it.
void Mover::move_to_last_worker(Time now, Type& type, NodeKey to, PlacementSnapshot& view) {
  auto open = static_cast<std::size_t>(std::ranges::count_if(
      type.shards, [](const Shard& shard) { return shard.op.counts_as_move(); }));
  for (std::uint32_t i = 0; i < type.shards.size() && open < kStrandedMoves; ++i) {
    const NodeKey from = view.owners[i];
    if (view.fixed[i] || !lost_host(from, view.type) ||
        std::ranges::count(members_.find(from)->stop.served, view.type) > 0 ||
        !formers_.holds_up({view.type, ShardId{i}}, from, to))
      continue;
    handoffs_.start(now, type.shards[i], OpKind::handoff, from, to, from, Cause::leaving);
    view.fixed[i] = true;
    ++open;
  }
}

// The strategy is not trusted: a move that does not fit the present state is left out, and what it
// leaves without a home gets one all the same.
void Mover::apply_plan(Time now, const std::string& name, Type& type, const PlacementSnapshot& view,
                       Loads& totals) {
  std::vector<PlacementMove> planned;
  const std::string failure = planning_.ask_planner(view, planned);
  const bool planned_well = failure.empty();
  if (!planned_well) {
    tenure_.notes.push_back(Note{"coordinator.planner_failed", view.type + ": " + failure});
  }
  balancer_.admit(now, view, planned, tenure_.notes);
  apply_moves(now, name, type, view, planned, totals);
  PlacementSnapshot rest = view;
  std::size_t homeless = 0;
  for (std::size_t i = 0; i < type.shards.size(); ++i) {
    rest.fixed[i] = view.fixed[i] || type.shards[i].op.kind != OpKind::none;
    homeless += !rest.fixed[i] && view.owners[i] == kNoNode ? 1 : 0;
  }
  if ((planned_well && homeless == 0) || !tenure_.config.fallback) return;
  if (homeless > 0) {
    tenure_.notes.push_back(Note{"coordinator.planner_failed",
                                 name + ": no home for " + std::to_string(homeless) + " shards"});
  }
  rest.rebalance = false;
  rest.move_limit = planned_well ? 0 : view.move_limit;
  apply_moves(now, name, type, rest, tenure_.config.fallback(rest), totals);
}

void Mover::apply_moves(Time now, const std::string& name, Type& type,
                        const PlacementSnapshot& view, const std::vector<PlacementMove>& planned,
                        Loads& totals) {
  std::size_t moves = 0;
  const bool durable = members_.is_durable(name);
  Loads moving = durable || planned.empty() ? Loads() : moves_by_node(now);
  for (const PlacementMove& move : planned) {
    const std::uint32_t i = move.shard.value;
    const bool known = i < type.shards.size() && !view.fixed[i] && move.to != move.from &&
                       view.owners[i] == move.from && type.shards[i].op.kind == OpKind::none &&
                       std::any_of(view.nodes.begin(), view.nodes.end(),
                                   [&](const PlacementNode& node) { return node.key == move.to; });
    if (!known || (move.from != kNoNode && moves >= view.move_limit)) {
      tenure_.notes.push_back(Note{"coordinator.bad_move", name + ":" + std::to_string(i)});
      continue;
    }
    Shard& shard = type.shards[i];
    const Cause cause = planning_.cause_of(view, move);
    if (move.from != kNoNode && !durable && !lost_host(move.from, name)) {
      const bool free =
          takes_move(moving, totals, move.from) && takes_move(moving, totals, move.to);
      if (!free) continue;  // planned again when another one is through, or slow
      ++moving[move.from];
      ++moving[move.to];
    }
    --totals[shard.entry.owner];
    ++totals[move.to];
    if (move.from == kNoNode) {
      const bool lost = shard.entry.owner != kNoNode;
      handoffs_.start(now, shard, OpKind::rehome, kNoNode, move.to, kNoNode,
                      lost ? Cause::lost : Cause::placed);
    } else {
      handoffs_.start(now, shard, OpKind::handoff, move.from, move.to, move.from, cause).actor =
          desk_.actor_of(cause, ShardName{name, move.shard}, move);
      if (move.for_load) balancer_.charge(name);
      if (move.for_load && type.steering == Steering::by_load) shard.op.actor = kAutopilotActor;
      ++moves;
    }
  }
}

// Moves take milliseconds, and one after the other each is shorter. One that takes longer waits for
// a handler, and the others need not.
Loads Mover::moves_by_node(Time now) const {
  Loads moving;
  for (const auto& [name, type] : book_.types()) {
    if (members_.is_durable(name)) continue;
    for (const Shard& shard : type.shards) {
      if (!shard.op.counts_as_move() || now >= handoffs_.slow_at(shard.op)) continue;
      ++moving[shard.op.from];
      ++moving[shard.op.to];
    }
  }
  return moving;
}

// Where a node has many shards each of them is small.
bool Mover::takes_move(const Loads& moving, const Loads& totals, NodeKey node) const {
  const auto load = totals.find(node);
  const auto busy = moving.find(node);
  const std::size_t shards = load == totals.end() ? 0 : load->second;
  const std::size_t limit =
      std::max(tenure_.config.moves_per_node, shards / tenure_.config.shards_per_move);
  return busy == moving.end() || busy->second < limit;
}

}  // namespace shardbus::coordinator
