#include "core/coordinator/pilot.hpp"

#include <algorithm>
#include <cmath>
#include <numeric>

#include "base/hash.hpp"
#include "base/model/features.hpp"
#include "base/model/text.hpp"

namespace shardbus::coordinator {
namespace {

constexpr Duration kReviewInterval = std::chrono::seconds(1);
// A type is loaded from this many seconds per second on, until it has less than half of them.
constexpr double kLoadedType = 0.1;

std::string two_decimals(double value) {
  const long long hundredths = std::llround(std::clamp(value, 0.0, 1e6) * 100);
  return std::to_string(hundredths / 100) + "." + std::to_string(100 + hundredths % 100).substr(1);
}

// Short enough for an actor's 64 bytes. It omits the key, which only administrators may see.
std::string figures_of(const Decision& decision) {
  const std::string busy = "busy " + two_decimals(decision.busy);
  if (!decision.divides()) return "cooled, " + busy;
  if (decision.kind == OrderKind::isolate) return "hot key, " + busy;
  return busy + ", node at " + two_decimals(decision.level) + "x the mean";
}

std::string log_line(const Decision& decision) {
  return std::string(name_of(decision.kind)) + " " + shardbus::to_text(decision.shard) + ": " +
         figures_of(decision);
}

std::string why_left_alone(const PlacementSnapshot& view) {
  if (view.nodes.empty()) return "no node hosts it";
  if (!view.settings.partitioner.empty()) return "it has a custom partitioner";
  if (!view.settings.rebalance.enabled) return "its rebalancing is off";
  if (view.settings.strategy == kLoadAware) return {};
  return "its placement '" + view.settings.strategy + "' cannot follow load";
}

bool at_rest(const Type& type) {
  return type.map.idle() && !type.awaits_map &&
         std::ranges::none_of(type.shards, [](const Shard& shard) {
           return shard.op.kind != OpKind::none || shard.wanted.has_value();
         });
}

}  // namespace

void Pilot::start_term() {
  autopilot_ = Autopilot(tenure_.config.autopilot);
  courses_.clear();
}

void Pilot::step(Time now) {
  if (tenure_.config.autopilot.mode == AutopilotMode::off) return;
  const bool equipped = why_unequipped().empty();
  if (!equipped) courses_.clear();
  for (auto& [name, type] : book_.types()) {
    if (!equipped) {
      type.steering = Steering::none;
      continue;
    }
    Course& course = courses_[name];
    follow(now, type, course);
    if (now >= course.review_at) review(now, type, course);
    tenure_.wake_at(course.review_at);
  }
}

void Pilot::review(Time now, Type& type, Course& course) {
  course.review_at = now + kReviewInterval;
  PlacementSnapshot view = measure(now, type);
  course.note = why_left_alone(view);
  if (!course.note.empty()) {
    type.steering = Steering::none;
    course.decisions.clear();
    return;
  }
  const double total = std::accumulate(view.load.shards.begin(), view.load.shards.end(), 0.0);
  const bool enough = total >= (course.loaded.value_or(false) ? kLoadedType / 2 : kLoadedType);
  if (enough || !view.load.pending) course.loaded = enough && view.load.significant;
  const bool loaded = course.loaded.value_or(false);
  const bool acts = tenure_.config.autopilot.mode == AutopilotMode::act;
  if (acts) type.steering = loaded ? Steering::by_load : Steering::none;
  if (acts && !course.loaded.has_value()) type.steering = Steering::measuring;
  if (!at_rest(type)) {
    for (Decision& decision : course.decisions) decision.waits = "shards are changing or moving";
    return;
  }
  course.decisions = autopilot_.review(now, survey(type, std::move(view), loaded));
  if (!acts) return advise(course);
  if (homes_.why_frozen().empty()) carry_out(now, course);
}

PlacementSnapshot Pilot::measure(Time now, const Type& type) const {
  return planning_.snapshot(now, type.map.type().type, type, book_.loads(), type.shards.size(),
                            Steering::by_load);
}

Survey Pilot::survey(const Type& type, PlacementSnapshot view, bool loaded) const {
  // What only has to wait for its move needs no division.
  view.rebalance = true;
  view.load.pending = false;
  std::uint32_t& threshold = view.settings.rebalance.load_threshold_percent;
  threshold = std::min(threshold, tenure_.config.autopilot.threshold_percent);
  view.resting.assign(view.owners.size(), false);
  std::vector<PlacementMove> moves;
  if (loaded && planning_.ask_planner(view, moves).empty()) {
    for (const PlacementMove& move : moves) view.owners.at(move.shard.value) = move.to;
  }
  const Duration smoothing = std::chrono::seconds(view.settings.rebalance.load_smoothing_seconds);
  Survey out{.type = view.type,
             .map = type.map.type().map,
             .loaded = loaded,
             .patience = tenure_.config.autopilot_patience.value_or(smoothing)};
  for (const PlacementNode& node : view.nodes)
    out.hosts.push_back({node.busy, std::max<double>(node.traits.capacity, 1)});
  for (ShardId id{0}; id.value < view.owners.size(); ++id.value) {
    const LoadBook::Estimate load = balancer_.estimate(view.type, id);
    Survey::Part& part = out.shards.emplace_back();
    part.busy = load.value;
    part.latest = load.latest;
    part.measured = load.fresh > 0 && std::chrono::seconds(load.fresh) >= out.patience;
    // For a few seconds, a node still counts the keys that have left the shard.
    if (!load.key.empty() &&
        leaf_of(out.map.cuts, shard_of(load.key, type.count()), load.key) == id) {
      part.key = load.key;
      part.key_share = load.key_share;
    }
    const auto node = std::ranges::find(view.nodes, view.owners[id.value], &PlacementNode::key);
    if (node == view.nodes.end()) continue;
    const auto host = static_cast<std::size_t>(node - view.nodes.begin());
    out.hosts[host].busy += part.busy;
    if (!view.fixed[id.value]) part.host = host;
  }
  for (const Pin& pin : book_.table().orders.pins) {
    if (pin.shard.type == view.type && pin.shard.shard.value < out.shards.size())
      out.shards[pin.shard.shard.value].host.reset();
  }
  return out;
}

void Pilot::carry_out(Time now, Course& course) {
  const auto due = std::ranges::find(course.decisions, std::string(), &Decision::waits);
  if (due == course.decisions.end()) return;
  Order order{due->kind, {}, due->shard, {}, std::string(kAutopilotActor) + ": " + figures_of(*due),
              due->key};
  order.automatic = true;
  const Ordered answer = maps_.order_map(now, order);
  if (!answer.change) {
    due->waits = answer.text;
    if (answer.code == Errc::not_ready) return;  // that passes, and asking disturbs nobody
    autopilot_.ended(now, *due, false);
    tenure_.notes.push_back({"autopilot.refused", log_line(*due) + ": " + answer.text});
    return;
  }
  autopilot_.begun(now, *due);
  tenure_.notes.push_back({"autopilot.decided", log_line(*due)});
  tenure_.wake_at(now + milliseconds(1));  // the next tick takes its first step
  course.ticket = answer.change->ticket;
  course.running = *due;
  course.decisions.erase(due);
}

void Pilot::follow(Time now, Type& type, Course& course) {
  if (!course.running) return;
  const Decision decision = *course.running;
  const std::vector<MapChange> changes = type.map.changes();
  const auto change = std::ranges::find(changes, course.ticket, &MapChange::ticket);
  if (change != changes.end() && change->phase < MapChange::Phase::done) return;
  course.running.reset();
  if (change == changes.end()) return;
  const bool done = change->phase == MapChange::Phase::done;
  autopilot_.ended(now, decision, done);
  if (!done || !decision.divides()) return;
  // The parts are of use only on different nodes, and the load has already lasted.
  for (const ShardId id : {change->from, change->to}) type.grow(id).rests_until = {};
  balancer_.correct(now, change->type);
  if (decision.kind == OrderKind::isolate) move_neighbours(now, type, *change);
}

// Placement would leave a shard with little load where it is, waiting behind the key.
void Pilot::move_neighbours(Time now, Type& type, const MapChange& isolation) {
  PlacementSnapshot view = measure(now, type);
  const std::uint32_t shard = isolation.from.value;
  if (!view.rebalance || view.fixed[shard] || view.pins[shard] != kNoNode) return;
  std::map<NodeKey, double> busy;
  for (std::size_t i = 0; i < view.load.shards.size(); ++i)
    busy[view.owners[i]] += i == shard ? 0 : view.load.shards[i];
  const auto lowest = std::ranges::min_element(view.nodes, {}, [&busy](const PlacementNode& node) {
    return (node.busy + busy[node.key]) / std::max<double>(node.traits.capacity, 1);
  });
  if (lowest == view.nodes.end() || lowest->key == isolation.node) return;
  type.shards[shard].wanted = PlannedMove{{view.type, isolation.from}, isolation.node, lowest->key};
  type.shards[shard].wanted_by = std::string(kAutopilotActor) + ": away from a hot key";
}

// Each piece of advice is logged once, until none is left.
void Pilot::advise(Course& course) {
  if (course.decisions.empty()) course.advised.clear();
  for (const Decision& decision : course.decisions) {
    if (decision.waits.empty() &&
        course.advised.emplace(decision.kind, decision.shard.shard).second)
      tenure_.notes.push_back({"autopilot.advised", log_line(decision)});
  }
}

std::string Pilot::why_unequipped() const {
  for (const Peer& peer : members_.peers()) {
    if (peer.heard && !peer.dead && !has_autopilot(peer.traits))
      return "node '" + peer.name + "' runs without the autopilot; turn it on there";
  }
  return {};
}

AutopilotStatus Pilot::status() const {
  AutopilotStatus out{tenure_.config.autopilot.mode, why_unequipped()};
  if (out.paused.empty()) out.paused = homes_.why_frozen();
  for (const auto& [name, course] : courses_) {
    if (!course.note.empty()) out.skipped.push_back({name, course.note});
    if (course.running) out.decisions.emplace_back(*course.running).waits = "it is under way";
    out.decisions.insert(out.decisions.end(), course.decisions.begin(), course.decisions.end());
  }
  return out;
}

}  // namespace shardbus::coordinator
