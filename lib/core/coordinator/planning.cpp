#include "core/coordinator/planning.hpp"

#include <algorithm>

#include "base/hash.hpp"
#include "base/model/table.hpp"
#include "base/model/text.hpp"

namespace shardbus::coordinator {

PlacementSnapshot Planning::snapshot(Time now, const std::string& name, const Type& type,
                                     const Loads& totals, std::size_t budget,
                                     Steering steering) const {
  PlacementSnapshot view;
  view.type = name;
  view.move_limit = budget;
  const std::vector<const Peer*> homes = homes_.homes_for(name, type.count());
  // All say the same, but for a moment when two begin to host it at once.
  if (!homes.empty()) view.settings = find_hosted(homes.front()->hosts, name)->placement;
  view.rebalance = view.settings.rebalance.enabled && homes_.why_frozen().empty();
  if (view.settings.strategy == "least-shards" || view.settings.strategy == "weighted") {
    if (steering == Steering::measuring) view.rebalance = false;
    if (steering == Steering::by_load) {
      view.settings.strategy = kLoadAware;
      view.settings.rebalance.load_threshold_percent = tenure_.config.autopilot.threshold_percent;
    }
  }
  for (const Peer* peer : homes) {
    const auto total = totals.find(peer->key);
    view.nodes.push_back(PlacementNode{peer->key, total == totals.end() ? 0 : total->second,
                                       peer->traits, peer->name});
    view.nodes.back().workers = find_hosted(peer->hosts, name)->workers.count;
  }
  for (std::uint32_t i = 0; i < type.shards.size(); ++i) {
    const Shard& shard = type.shards[i];
    const NodeKey target = shard.op.kind != OpKind::none ? shard.op.to : shard.entry.owner;
    view.owners.push_back(members_.alive(target) ? target : kNoNode);
    view.pins.push_back(homes_.pin_of(ShardName{name, ShardId{i}}));
    const bool refused = now < shard.retry_at && members_.alive(target);
    view.fixed.push_back(refused ||
                         homes_.fixed(ShardName{name, ShardId{i}}, shard, members_.find(target)));
    view.resting.push_back(now < shard.rests_until);
  }
  for (ShardId id{type.count()}; id.value < type.shards.size(); ++id.value) {
    const Cut* const cut = find_cut(type.map.type().map, id);
    view.roots.push_back(cut == nullptr ? ShardId{} : cut->root);
  }
  type.needs.constrain(homes, view);
  // The totals count this type too; what is left are the others.
  for (PlacementNode& node : view.nodes) {
    const auto own = std::count(view.owners.begin(), view.owners.end(), node.key);
    node.total -= std::min(node.total, static_cast<std::uint64_t>(own));
  }
  if (view.settings.strategy == kLoadAware) balancer_.describe(now, book_.holdings(), view);
  return view;
}

// Why it failed; empty: it did not.
std::string Planning::ask_planner(const PlacementSnapshot& view,
                                  std::vector<PlacementMove>& moves) const {
  try {
    moves = tenure_.config.planner(view);
    return {};
  } catch (const std::exception& error) {
    return *error.what() == '\0' ? "it threw" : error.what();
  } catch (...) {
    return "it threw no std::exception";
  }
}

Cause Planning::cause_of(const PlacementSnapshot& view, const PlacementMove& move) const {
  const Peer* owner = members_.find(move.from);
  if (homes_.pin_of({view.type, move.shard}) == move.to) return Cause::pinned;
  if (owner != nullptr && !owner->leaving && homes_.draining(*owner)) return Cause::drained;
  const bool stays = std::any_of(view.nodes.begin(), view.nodes.end(),
                                 [&](const PlacementNode& node) { return node.key == move.from; });
  return stays ? Cause::balance : Cause::leaving;
}

Plan Planning::plan(Time now) const {
  Plan plan;
  plan.frozen = homes_.why_frozen();
  if (tenure_.mode != Mode::active || tenure_.stopped) plan.frozen = "this node does not decide";
  std::uint64_t hash = table_hash(book_.table());
  const bool suspended = book_.table().orders.suspended && plan.frozen == kSuspended;
  const Loads totals = book_.loads();
  for (const auto& [name, type] : book_.types()) {
    PlacementSnapshot view = snapshot(now, name, type, totals, type.shards.size(), type.steering);
    if (view.nodes.empty()) continue;
    view.rebalance = view.settings.rebalance.enabled && (plan.frozen.empty() || suspended);
    LoadBalancer::explain(view, plan);
    std::vector<PlacementMove> moves;
    const std::string failure = ask_planner(view, moves);
    if (!failure.empty()) {
      plan.frozen = "the placement of '";
      plan.frozen.append(name).append("' failed: ").append(failure);
    }
    for (const PlacementMove& move : moves) {
      if (move.from == kNoNode) continue;
      const Cause cause = cause_of(view, move);
      plan.moves.push_back(PlannedMove{{name, move.shard}, move.from, move.to, cause});
      hash = fnv1a64(shardbus::to_text(plan.moves.back().shard) + ">" + shardbus::to_text(move.to),
                     hash);
    }
  }
  balancer_.forecast(members_.peers(), book_.holdings(), plan);
  if (suspended && plan.frozen == kSuspended) plan.frozen.clear();
  plan.id = std::to_string(book_.table().version.term.value) + "-" +
            std::to_string(book_.table().version.number) + "-" + std::to_string(hash & 0xffffffU);
  return plan;
}

}  // namespace shardbus::coordinator
