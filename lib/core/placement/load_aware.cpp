#include "core/placement/load_aware.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "core/placement/view.hpp"
#include "core/placement/weighted.hpp"

namespace shardbus::placement {
namespace {

// A shard is idle with at most this part of the mean shard's load.
constexpr double kIdleShare = 0.05;
// Below this part of the mean a node gets shards although no other is overloaded, as after a join.
constexpr double kStarvedShare = 0.5;

using BusyShard = std::pair<double, std::uint32_t>;  // load, number

struct BusyNode {
  [[nodiscard]] double level(double more = 0) const { return (busy + more) / capacity; }

  NodeKey key;
  double capacity = 1;
  double busy = 0;
  double resting = 0;                // the part of `busy` that can move later
  std::vector<BusyShard> movable{};  // lightest first
};

class BusyPlan {
 public:
  explicit BusyPlan(const PlacementSnapshot& snapshot)
      : view_(snapshot),
        threshold_(snapshot.settings.rebalance.load_threshold_percent / 100.0),
        rest_(snapshot) {
    for (const PlacementNode& node : snapshot.nodes) {
      nodes_.push_back({node.key, std::max<double>(node.traits.capacity, 1), node.busy});
    }
    const double idle = idle_load();
    rest_.fixed.resize(rest_.owners.size());
    for (std::uint32_t shard = 0; shard < rest_.owners.size(); ++shard) count(shard, idle);
    for (BusyNode& node : nodes_) std::ranges::sort(node.movable);
  }

  std::vector<PlacementMove> make() {
    const PlacementSnapshot& in = view_.snapshot();
    place_homeless();
    rest_.rebalance = in.rebalance && !in.load.pending;
    for (std::size_t moved = 0; rest_.rebalance && moved < in.move_limit; ++moved) {
      if (!relieve(moved > 0 || in.load.correcting)) break;
    }
    spread_idle();
    std::ranges::stable_sort(moves_, {}, [this](const PlacementMove& one) { return rank(one); });
    const auto placed =
        static_cast<std::size_t>(std::ranges::count(moves_, kNoNode, &PlacementMove::from));
    moves_.resize(placed + std::min(moves_.size() - placed, in.move_limit));
    return std::move(moves_);
  }

 private:
  [[nodiscard]] double load_of(std::uint32_t shard) const {
    const std::vector<double>& loads = view_.snapshot().load.shards;
    return shard < loads.size() ? loads[shard] : 0;
  }

  [[nodiscard]] double idle_load() const {
    double total = 0;
    double shards = 0;
    for (const BusyNode& node : nodes_) total += node.busy;
    for (std::uint32_t shard = 0; shard < rest_.owners.size(); ++shard) {
      if (view_.fixed(shard) && !view_.has(view_.owner(shard))) continue;
      total += load_of(shard);
      ++shards;
    }
    return kIdleShare * total / std::max(shards, 1.0);
  }

  void count(std::uint32_t shard, double idle) {
    const double load = load_of(shard);
    const std::size_t at = view_.index_of(view_.owner(shard));
    if (at < nodes_.size()) nodes_[at].busy += load;
    if (load <= idle || view_.fixed(shard)) return;
    rest_.fixed[shard] = true;
    if (at == nodes_.size()) {
      homeless_.emplace_back(load, shard);
    } else if (view_.rests(shard)) {
      nodes_[at].resting += load;
    } else {
      nodes_[at].movable.emplace_back(load, shard);
    }
  }

  // The lowest node, once it has `load` more.
  BusyNode& best_for(double load) {
    return *std::ranges::min_element(nodes_, {},
                                     [load](const BusyNode& node) { return node.level(load); });
  }

  void move(const BusyShard& shard, BusyNode& to, bool for_load) {
    moves_.push_back({ShardId{shard.second}, view_.owner(shard.second), to.key, for_load});
    rest_.owners[shard.second] = to.key;
    to.busy += shard.first;
    to.resting += shard.first;
  }

  void place_homeless() {
    std::ranges::stable_sort(homeless_, std::greater{}, &BusyShard::first);
    for (const BusyShard& shard : homeless_) move(shard, best_for(shard.first), false);
  }

  // Of the nodes that are not above `level`.
  [[nodiscard]] double mean_up_to(double level) const {
    double busy = 0;
    double capacity = 0;
    for (const BusyNode& node : nodes_) {
      if (node.level() > level) continue;
      busy += node.busy;
      capacity += node.capacity;
    }
    return busy / capacity;
  }

  // Most that `to` may get in one move from a node at `level`, to stay lower by `gain`.
  [[nodiscard]] static double room(double level, const BusyNode& to, double gain) {
    return level / (1 + gain) * to.capacity - to.busy;
  }

  // Whether its lightest shard is worth moving. One that is more than a node should have waits for
  // the others to rest and go instead.
  [[nodiscard]] bool can_give(const BusyNode& from, const BusyNode& to) const {
    const double load = from.movable.front().first;
    if (load > room(from.level(), to, gain_)) return false;
    const bool hot = load > (1 + threshold_) * mean_up_to(from.level()) * from.capacity;
    return !hot || load <= room(from.level(-from.resting), to, threshold_ / 2);
  }

  // The highest node that can give a shard.
  BusyNode* giver() {
    std::vector<BusyNode*> order;
    for (BusyNode& node : nodes_) {
      if (!node.movable.empty()) order.push_back(&node);
    }
    std::ranges::stable_sort(order, std::greater{}, [](BusyNode* node) { return node->level(); });
    for (BusyNode* node : order) {
      if (can_give(*node, best_for(node->movable.front().first))) return node;
    }
    return nullptr;
  }

  bool relieve(bool correcting) {
    gain_ = threshold_ / (correcting ? 4 : 2);
    BusyNode* const from = giver();
    if (from == nullptr) return false;
    std::vector<BusyShard>& shards = from->movable;
    BusyNode& to = best_for(shards.front().first);
    const double mean = mean_up_to(from->level());
    const bool skewed =
        from->level() > (1 + threshold_) * mean || to.level() < kStarvedShare * mean;
    if (!correcting && !skewed) return false;
    // The heaviest that takes neither past the mean, for few moves; else the lightest.
    const double most = std::min({from->busy - mean * from->capacity, mean * to.capacity - to.busy,
                                  room(from->level(), to, gain_)});
    auto chosen = std::ranges::upper_bound(shards, most, {}, &BusyShard::first);
    if (chosen != shards.begin()) --chosen;
    move(*chosen, to, true);
    from->busy -= chosen->first;
    shards.erase(chosen);
    return true;
  }

  void spread_idle() {
    double highest = 0;
    for (const BusyNode& node : nodes_) highest = std::max(highest, node.level());
    const double limit = (1 + threshold_) * mean_up_to(highest);
    const auto overloaded = [&](NodeKey key) {
      return view_.has(key) && nodes_[view_.index_of(key)].level() > limit;
    };
    std::erase_if(rest_.nodes, [&](const PlacementNode& node) { return overloaded(node.key); });
    for (std::size_t shard = 0; shard < rest_.owners.size(); ++shard) {
      if (overloaded(rest_.owners[shard])) rest_.fixed[shard] = true;
    }
    std::ranges::copy(weighted(rest_), std::back_inserter(moves_));
  }

  [[nodiscard]] int rank(const PlacementMove& move) const {
    if (move.from == kNoNode) return 0;
    return view_.has(move.from) ? 2 : 1;
  }

  View view_;
  double threshold_;
  double gain_ = 0;         // that the next move must bring
  PlacementSnapshot rest_;  // after the moves of busy shards, which are fixed in it
  std::vector<BusyNode> nodes_;
  std::vector<BusyShard> homeless_;
  std::vector<PlacementMove> moves_;
};

}  // namespace

std::vector<PlacementMove> load_aware(const PlacementSnapshot& snapshot) {
  if (snapshot.nodes.empty()) return {};
  if (snapshot.load.significant) return BusyPlan(snapshot).make();
  if (!snapshot.load.pending) return weighted(snapshot);
  PlacementSnapshot homes_only = snapshot;
  homes_only.rebalance = false;
  return weighted(homes_only);
}

}  // namespace shardbus::placement
