#include "core/coordinator/coordinator.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "base/model/text.hpp"
#include "base/overloaded.hpp"
#include "core/coordinator/mover.hpp"
#include "core/coordinator/order_desk.hpp"
#include "core/coordinator/pilot.hpp"
#include "core/coordinator/recovery.hpp"

namespace shardbus::coordinator {
namespace {

// Looking at every shard is dear, and needless while nothing has changed: this is a net.
constexpr Duration kLook = std::chrono::seconds(1);

bool same_host(HostedType a, const HostedType& b) {
  a.workers.unmet = b.workers.unmet;
  a.workers.history = b.workers.history;
  return a == b;
}

bool same_homes(const std::vector<Peer>& a, const std::vector<Peer>& b) {
  return std::equal(a.begin(), a.end(), b.begin(), b.end(), [](const Peer& x, const Peer& y) {
    return x.key == y.key && x.state == y.state && x.leaving == y.leaving &&
           std::ranges::equal(x.hosts, y.hosts, same_host);
  });
}

std::size_t placements_of(const Type& type) {
  return static_cast<std::size_t>(std::ranges::count_if(
      type.shards, [](const Shard& shard) { return shard.op.kind == OpKind::rehome; }));
}

}  // namespace

// Gives each input to its part, and runs the parts in order. A part uses only those above it.
class Coordinator::Parts {
 public:
  explicit Parts(Config config) : tenure_{std::move(config)} {}

 private:
  friend class Coordinator;

  std::vector<Output> step(Time now, const Input& input);
  void decide(const Decide& input);
  void set_view(const View& view);
  void tick(Time now, std::vector<Output>& out);
  void schedule(Time now, std::vector<Output>& out);
  [[nodiscard]] std::string state_text() const;

  Tenure tenure_;
  LoadBalancer balancer_;
  Members members_;
  ShardBook book_{tenure_, members_};
  Homes homes_{members_, book_};
  Handoffs handoffs_{tenure_, members_, book_, homes_};
  FormerOwners formers_{tenure_, members_, book_};
  Recovery recovery_{tenure_, members_, book_, homes_, handoffs_, formers_};
  MapChanges maps_{tenure_, balancer_, members_, book_, homes_, handoffs_, formers_};
  Planning planning_{tenure_, balancer_, members_, book_, homes_};
  OrderDesk desk_{tenure_, members_, book_, homes_, maps_, planning_};
  Mover mover_{tenure_, balancer_, members_, book_, homes_, handoffs_, formers_, planning_, desk_};
  Pilot pilot_{tenure_, balancer_, members_, book_, homes_, maps_, planning_};
  Time next_look_{};
};

std::vector<Output> Coordinator::Parts::step(Time now, const Input& input) {
  std::vector<Output> out;
  std::visit(
      Overloaded{[&](const Decide& i) { decide(i); }, [&](const Stop&) { tenure_.stopped = true; },
                 [&](const View& i) { set_view(i); },
                 [&](const RegionReport& i) { recovery_.note_report(i); },
                 [&](const RegionAnswer& i) { handoffs_.note_answer(now, i); },
                 [&](const Order& i) { out.emplace_back(desk_.order(now, i)); },
                 [&](const PartitionAnswer& i) { maps_.note_partitioned(i); },
                 [&](const StoredMaps& i) { maps_.note_stored(i.types); },
                 [&](const Busy& i) { balancer_.note(now, i, members_.peers(), book_.holdings()); },
                 [&](const Tick&) { tick(now, out); }},
      input);
  return out;
}

// A gap in the same term loses nothing: nobody else can have decided in it, so ops go on.
void Coordinator::Parts::decide(const Decide& input) {
  const bool resumes = std::exchange(tenure_.stopped, false);
  if (tenure_.mode != Mode::idle && tenure_.term == input.term) {
    // The last words of the coordinator before us may come while reports are still missing.
    const bool newer =
        tenure_.mode == Mode::collecting && book_.table().version < input.known.version;
    if (newer) book_.adopt(input.known);
    tenure_.dirty = tenure_.dirty || resumes || newer;
    return;
  }
  tenure_.dirty = true;
  tenure_.term = input.term;
  balancer_ = {};
  desk_.forget_actors();
  pilot_.start_term();
  recovery_.start_collecting(input.known);
}

void Coordinator::Parts::set_view(const View& view) {
  if (view == members_.view()) return;
  if (!same_homes(members_.peers(), view.peers)) {
    book_.end_rests();
    book_.retry_refused();
    desk_.end_levelling_orders();
  }
  members_.set(view);
  tenure_.dirty = true;
}

void Coordinator::Parts::tick(Time now, std::vector<Output>& out) {
  if (tenure_.stopped) {
    tenure_.deadline = kNever;
    return;
  }
  if (!tenure_.dirty && now < std::min(tenure_.deadline, next_look_)) return;
  next_look_ = now + kLook;
  tenure_.deadline = kNever;
  recovery_.ask_reports(now, out);
  book_.note_strict();
  if (tenure_.mode == Mode::collecting) recovery_.rebuild(now, out);
  if (tenure_.mode == Mode::active) {
    recovery_.resolve_pending(now);
    schedule(now, out);
    book_.publish(out);
    formers_.ask_former(now, out);
  }
  for (Note& note : tenure_.notes) out.emplace_back(std::move(note));
  tenure_.notes.clear();
  tenure_.dirty = !out.empty();  // what was done may make more possible
}

void Coordinator::Parts::schedule(Time now, std::vector<Output>& out) {
  book_.learn_types();
  std::size_t shards = 0;
  std::size_t moving = 0, moving_durable = 0, placing = 0;
  for (auto& [name, type] : book_.types()) {
    const bool durable = members_.is_durable(name);
    for (std::uint32_t i = 0; i < type.shards.size(); ++i) {
      if (type.shards[i].op.kind == OpKind::none) continue;
      handoffs_.repair(now, ShardName{name, ShardId{i}}, type.shards[i]);
      if (type.shards[i].op.counts_as_move()) ++(durable ? moving_durable : moving);
    }
    placing += placements_of(type);
    shards += type.shards.size();
    maps_.repartition(now, name, type, out);
  }
  pilot_.step(now);
  const std::size_t limit = std::clamp(shards * tenure_.config.moves_percent / 100,
                                       tenure_.config.moves_min, tenure_.config.moves_max);
  const std::size_t durable_limit = tenure_.config.durable_moves;
  Mover::Budget budget{mover_.start_wanted(now, limit - std::min(limit, moving)),
                       durable_limit - std::min(durable_limit, moving_durable)};
  Loads totals = book_.loads();
  for (auto& [name, type] : book_.types()) {
    if (placing >= tenure_.config.placements) break;
    const std::size_t before = placements_of(type);
    mover_.plan_type(now, name, type, totals, budget);
    placing += placements_of(type) - before;
  }
  for (auto& [name, type] : book_.types()) {
    for (std::uint32_t i = 0; i < type.shards.size(); ++i) {
      if (type.shards[i].op.kind == OpKind::none) continue;
      handoffs_.send_due(now, ShardName{name, ShardId{i}}, type.shards[i], out);
    }
  }
}

std::string Coordinator::Parts::state_text() const {
  static constexpr std::array kModes = {"idle", "collecting", "active"};
  static constexpr std::array kOps = {"none", "rehome", "handoff", "freeze"};
  std::string out =
      std::string("coordinator ") + kModes.at(static_cast<std::size_t>(tenure_.mode)) +
      (tenure_.stopped ? " stopped" : "") + " term " + std::to_string(tenure_.term.value) +
      " missing " + shardbus::to_text(members_.missing()) + " table " +
      shardbus::to_text(book_.table());
  for (const Handoff& handoff : book_.handoffs()) {
    out += std::string(" ") + kOps.at(static_cast<std::size_t>(handoff.op.kind)) + " " +
           shardbus::to_text(handoff.shard) + " to " + shardbus::to_text(handoff.op.to) + " " +
           shardbus::to_text(handoff.op.generation);
  }
  return out + " ignored_answers=" + std::to_string(tenure_.ignored_answers) +
         " ignored_reports=" + std::to_string(tenure_.ignored_reports);
}

Coordinator::Coordinator(Config config) : parts_(std::make_unique<Parts>(std::move(config))) {}
Coordinator::Coordinator(Coordinator&& other) noexcept = default;
Coordinator& Coordinator::operator=(Coordinator&& other) noexcept = default;
Coordinator::~Coordinator() = default;

std::vector<Output> Coordinator::step(Time now, const Input& input) {
  return parts_->step(now, input);
}

Time Coordinator::next_deadline() const {
  return parts_->tenure_.deadline;
}

std::string Coordinator::state_text() const {
  return parts_->state_text();
}

const AllocationTable& Coordinator::table() const {
  return parts_->book_.table();
}

bool Coordinator::active() const {
  return parts_->tenure_.mode == Mode::active;
}

bool Coordinator::drained(NodeKey node) const {
  return parts_->book_.drained(node);
}

std::vector<Handoff> Coordinator::handoffs() const {
  return parts_->book_.handoffs();
}

AutopilotStatus Coordinator::autopilot() const {
  return parts_->pilot_.status();
}

Plan Coordinator::plan(Time now) const {
  return parts_->planning_.plan(now);
}

std::vector<MapChange> Coordinator::map_changes() const {
  return parts_->maps_.map_changes();
}

bool Coordinator::repartitions() const {
  return parts_->maps_.repartitions();
}

std::size_t Coordinator::waiting_moves() const {
  return parts_->book_.waiting_moves();
}

Duration Coordinator::usual_move() const {
  return parts_->handoffs_.usual_move();
}

std::uint64_t Coordinator::ignored_answers() const {
  return parts_->tenure_.ignored_answers;
}

std::uint64_t Coordinator::ignored_reports() const {
  return parts_->tenure_.ignored_reports;
}

const Marks& Coordinator::marks() const {
  return parts_->tenure_.rare;
}

}  // namespace shardbus::coordinator
