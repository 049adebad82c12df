#include "core/coordinator/load_balancer.hpp"

#include <algorithm>
#include <utility>

#include "base/model/features.hpp"
#include "base/model/text.hpp"

namespace shardbus::coordinator {
namespace {

// A correction stays open while the estimates catch up with the change that caused it. It has to
// end, because among many nodes noise always offers some small gain.
constexpr Duration kCorrectionMin = std::chrono::seconds(10);
constexpr std::size_t kDefaultMovesMin = 16;  // per minute
constexpr std::size_t kShardsPerDefaultMove = 3;

bool by_load(const PlacementSnapshot& view) {
  return view.settings.strategy == kLoadAware;
}

// Shards that alone are more than `tolerance` times the share of the largest node.
std::vector<HotShard> shards_above(const PlacementSnapshot& view, double tolerance) {
  std::vector<HotShard> hot;
  if (!view.load.significant || view.load.pending) return hot;
  double total = 0;
  double capacity = 0;
  double largest = 0;
  for (const PlacementNode& node : view.nodes) {
    total += node.busy;
    capacity += node.traits.capacity;
    largest = std::max<double>(largest, node.traits.capacity);
  }
  for (const double load : view.load.shards) total += load;
  for (std::uint32_t i = 0; i < view.load.shards.size(); ++i) {
    const double load = view.load.shards[i];
    if (load * capacity <= tolerance * total * largest || view.owners[i] == kNoNode) continue;
    hot.push_back({{view.type, ShardId{i}}, view.owners[i], load});
  }
  return hot;
}

std::vector<HotShard> hot_shards(const PlacementSnapshot& view) {
  return shards_above(view, 1 + view.settings.rebalance.load_threshold_percent / 100.0);
}

}  // namespace

void LoadBalancer::describe(Time now, const Holdings& holdings, PlacementSnapshot& view) const {
  if (!by_load(view)) return;
  const auto pace = types_.find(view.type);
  view.load.significant = pace == types_.end() || pace->second.significant;
  view.load.correcting = pace != types_.end() && now < pace->second.correcting_until;
  book_.describe(now, holdings, view);
}

void LoadBalancer::correct(Time now, const std::string& type) {
  Time& until = types_[type].correcting_until;
  until = std::max(until, now + kCorrectionMin);
}

// A minute's moves may be made at once.
void LoadBalancer::refill(Time now, const PlacementSnapshot& view, Pace& pace) {
  std::size_t moves = view.settings.rebalance.load_moves_per_minute;
  if (moves == 0) moves = std::max(kDefaultMovesMin, view.owners.size() / kShardsPerDefaultMove);
  const Time last = std::exchange(pace.refilled, now);
  const double minutes =
      last == kNever ? 1 : std::chrono::duration<double, std::ratio<60>>(now - last).count();
  const auto budget = static_cast<double>(moves);
  pace.moves_left = std::min(pace.moves_left + minutes * budget, budget);
}

void LoadBalancer::admit(Time now, const PlacementSnapshot& view, std::vector<PlacementMove>& moves,
                         std::vector<Note>& notes) {
  if (!by_load(view)) return;
  Pace& pace = types_[view.type];
  if (!view.load.pending) pace.significant = view.load.significant;
  refill(now, view, pace);
  tell_hot(view, pace, notes);
  if (std::ranges::none_of(moves, &PlacementMove::for_load)) {
    // A plan that is full of other moves says nothing.
    if (moves.size() < view.move_limit) pace.wanted_since = kNever;
    return;
  }
  pace.wanted_since = std::min(pace.wanted_since, now);
  const std::chrono::seconds patience(view.settings.rebalance.load_smoothing_seconds);
  const bool due = view.load.correcting || now - pace.wanted_since >= patience;
  if (due && !view.load.correcting) {
    notes.push_back({"coordinator.load_uneven", view.type + ": moving shards to level the load"});
    pace.correcting_until = now + std::max<Duration>(kCorrectionMin, 2 * patience);
  }
  double left = due ? pace.moves_left : 0;
  auto end = moves.begin();
  for (; end != moves.end() && (!end->for_load || left >= 1); ++end) left -= end->for_load ? 1 : 0;
  moves.erase(end, moves.end());
}

// Once for each shard, until it has cooled down to one node's share.
void LoadBalancer::tell_hot(const PlacementSnapshot& view, Pace& pace, std::vector<Note>& notes) {
  if (view.load.pending) return;
  std::set<ShardId> told;
  for (const HotShard& warm : shards_above(view, 1)) {
    if (pace.hot.contains(warm.shard.shard)) told.insert(warm.shard.shard);
  }
  for (const HotShard& hot : hot_shards(view)) {
    if (!told.insert(hot.shard.shard).second) continue;
    notes.push_back({"coordinator.hot_shard",
                     shardbus::to_text(hot.shard) +
                         " alone is more load than a node should have, so moving it does not "
                         "help; `shardbusctl plan` advises a remedy"});
  }
  pace.hot = std::move(told);
}

void LoadBalancer::explain(const PlacementSnapshot& view, Plan& plan) {
  if (!by_load(view)) return;
  plan.load_types.push_back({view.type, LoadBook::why_unused(view)});
  for (HotShard& hot : hot_shards(view)) plan.hot.push_back(std::move(hot));
}

void LoadBalancer::forecast(const std::vector<Peer>& peers, const Holdings& holdings,
                            Plan& plan) const {
  if (plan.load_types.empty()) return;
  std::map<NodeKey, double> before = book_.of_nodes(holdings);
  std::map<NodeKey, double> after = before;
  for (PlannedMove& move : plan.moves) {
    move.busy = book_.of_shard(move.shard.type, move.shard.shard.value);
    after[move.from] -= move.busy;
    after[move.to] += move.busy;
  }
  for (const Peer& peer : peers) {
    const bool reports = std::ranges::count(peer.traits.features, kLoadFeature) > 0;
    if (peer.dead || peer.hosts.empty() || !reports) continue;
    plan.loads.push_back(
        {peer.key, peer.traits.capacity, before[peer.key], std::max(after[peer.key], 0.0)});
  }
}

}  // namespace shardbus::coordinator
