// Schedules one simulated process on virtual time: when its data plane and its driver run.
#include <algorithm>

#include "base/hash.hpp"
#include "base/model/text.hpp"
#include "sim/invented_load.hpp"
#include "sim/local_counter.hpp"
#include "sim/node_port.hpp"
#include "sim/world.hpp"

namespace shardbus::sim {
namespace {

using namespace std::chrono_literals;

constexpr Duration kRestartAfterLeave = 2s;
constexpr Duration kWorkerLease = 2300ms;  // as with the default NodeOptions
constexpr int kDurablePasses = 100;
constexpr int kFullPasses = 100;
// A pass that takes longer is a pause to the others.
constexpr Duration kStandsStill = 300ms;
// As ControlLoop: half of the pause that costs a node its place.
const Duration kUnjudgedMax = failure::Config{}.pause_limit / 2;

std::vector<HostedType> announced(const Node& node, const WorldConfig& config) {
  std::vector<HostedType> types = node.hosts;
  std::erase_if(types, [](const HostedType& type) { return type.attached; });
  for (const HostedType& type : node.offered) {
    if (type.attached || find_hosted(config.types, type.name) == nullptr) types.push_back(type);
    const auto same = std::ranges::find(types, type.name, &HostedType::name);
    if (same != types.end()) same->contact = type.contact;
  }
  return types;
}

}  // namespace

void World::launch(Node& node, std::uint64_t incarnation, bool bootstrap) {
  const std::string port = ":" + std::to_string(7000 + node.machine);
  node.info = NodeInfo{node.name,
                       incarnation,
                       node_key(node.name, incarnation),
                       front_address(node.machine),
                       "tcp://10.0.0.2" + port,
                       "tcp://10.0.0.3" + port};
  control::ControlConfig control;
  control.cluster = "sim";
  control.self = node.info;
  control.seed = random_.next();
  control.downing = config_.downing;
  control.min_members = config_.min_members;
  control.traits = config_.data.traits;
  control.autopilot = config_.autopilot;
  if (config_.invented_load) control.autopilot_patience = Duration{};
  node.offered.clear();
  control.hosts = announced(node, config_);
  control.break_repeat_lower_term = config_.breaks.lower_term_repeated;
  control.break_answer_unchecked = config_.breaks.answer_unchecked;
  control.stable_after = config_.stable_after;
  if (config_.quiescent) control.small_cluster = 1;
  node.skips_answers = false;
  node.port = std::make_unique<NodePort>(*this, node);
  node.driver = std::make_unique<runtime::Driver>(std::move(control), *node.port,
                                                  database_.store_of(node.machine));
  node.driver->start(here(node), bootstrap);
  begin_life(node, node.driver->self());
}

void World::begin_life(Node& node, const NodeInfo& self) {
  ++node.lives;
  node.info = self;
  lives_[node.info.key] = Life{node.machine, node.name + std::to_string(node.lives)};
  runtime::DataConfig data = config_.data;
  data.self = node.info;
  data.worker_lease = kWorkerLease;
  data.cluster = "sim";
  data.seed = random_.next();
  data.clock = [this, &node] { return here(node); };
  if (config_.durable) {
    data.store.custom = database_.store_of(node.machine);
    data.remember.custom = data.store.custom->remember_store();
  }
  const ProcessOptions options = process_options(node);
  node.process = std::make_unique<Process>(std::move(data), *node.wire, options);
  node.process->messenger->post = [this, later = options.later](UniqueFunction<void()> work) {
    if (!database_.answering()) return work();
    later({}, [kept = std::make_shared<decltype(work)>(std::move(work))] { (*kept)(); });
  };
  node.process->messenger->now = [this, &node] { return here(node); };
  node.process->lease_end = [&node] { return node.driver->strict_until(); };
  node.process->generation = [this, &node](const ShardName& shard) {
    return checker_.last_owned(node, shard);
  };
  messengers_.push_back(node.process->messenger);
  node.connected.clear();
  node.judged = here(node);
  ledger_.awake(here(node), node.info.key);
}

ProcessOptions World::process_options(Node& node) {
  ProcessOptions options;
  options.log = [this, machine = node.machine](std::string_view event, const std::string& text) {
    if (config_.trace) trace(this->node(machine), std::string(event) + " " + text);
  };
  options.awake = [&node](Time now) {
    return node.control_lag == Duration{} || now - node.judged < kUnjudgedMax;
  };
  options.later = [this, &node, life = node.info.key](Duration delay, std::function<void()> what) {
    events_.after(delay, [this, &node, life, what = std::move(what)] {
      const auto mine = [&node, life] { return node.running() && node.info.key == life; };
      if (!mine()) return;
      act(node, Side::data, [mine, what] {
        if (mine()) what();
      });
    });
  };
  if (workload_.threaded()) options.length = [this] { return workload_.handler_length(); };
  return options;
}

void World::replace_workload(std::vector<EntityType> types) {
  entity_types_ = std::move(types);
  workload_.disable();
}

void World::add_entity_type(const EntityType& type) {
  entity_types_.value().push_back(type);
  for (Node& node : nodes_) {
    // A process that is renewed in the meantime hosts it already.
    if (node.running()) act(node, Side::data, [&node, type] { (void)node.data().host(type); });
  }
}

void World::host_entities(Node& node) {
  if (!entity_types_) return host_counters(workload_, *node.process);
  for (const EntityType& type : *entity_types_) {
    if (node.data().host(type) != Errc::ok) fail("a node refused to host " + type.name);
  }
}

// What a process does that lost its place in the cluster: its sockets stay, all else is new.
void World::renew(Node& node, const NodeInfo& self) {
  checker_.gone(now(), node);
  const std::unique_ptr<Process> old = std::move(node.process);
  const NodeKey key = node.info.key;
  node.offered.clear();  // the sessions of its workers end
  begin_life(node, self);
  trace(node, "goes on as a new incarnation");
  node.process->pass(here(node), [&] {
    old->messenger->plane = &node.data();
    host_entities(node);
    old->data.begin(here(node));
    node.retiring = key;
    old->data.retire("the node lost its place in the cluster");
    node.retiring = kNoNode;
  });
  ledger_.closed(key);
  marks_.add(old->data.inspect().marks());
  marks_.add(node.control().marks());
}

void World::stop(Node& node, const char* why) {
  trace(node, std::string("process ends: ") + why);
  checker_.gone(now(), node);
  ledger_.gone(node.info.key);
  marks_.add(node.marks());
  node.process.reset();
  node.inbox.clear();
  node.unread.clear();
  node.unheard.clear();
  node.paused = false;
  node.busy = false;
  node.look_due = false;
  front_.wires().end_listener(node.machine);
  node.leaving = false;
  node.stop = {};
  node.stopping = {};
  node.driver.reset();
  wires_.end_process(node.machine);
}

// One input of one node, and everything that follows from it at once.
void World::act(Node& node, Side side, const std::function<void()>& what) {
  if (!node.running()) return;
  if (!node.awake()) {
    node.inbox.emplace_back([this, &node, starts = node.starts, side, what] {
      if (node.running() && node.starts == starts) run(node, side, what);
    });
    return;
  }
  run(node, side, what);
  stall(node);
}

// A slow process is busy with what came for a while; what comes meanwhile it takes all at once.
void World::stall(Node& node) {
  if (node.lag == Duration{} || !node.awake()) return;
  const auto most = static_cast<std::uint64_t>(node.lag.count());
  const Duration lag = node.lag / 2 + Duration(static_cast<std::int64_t>(random_.below(most / 2)));
  node.busy = true;
  if (lag >= kStandsStill) checker_.gone(now(), node);
  events_.after(lag, [this, &node, starts = node.starts] {
    if (!node.busy || node.starts != starts) return;
    node.busy = false;
    if (!node.paused) wake_up(node);
  });
}

// Its own pause is what it notices first, before its entities do anything.
void World::wake_up(Node& node) {
  ledger_.awake(here(node), node.info.key);
  node.control().on_tick(here(node));
  pump(node);
  node.judged = here(node);
  check(node);  // a late control loop looks again only later, and what it owns may have changed
  run(node, Side::control, [&] { node.control().on_tick(here(node)); });
  while (node.awake() && !node.inbox.empty()) {
    const auto next = std::move(node.inbox.front());
    node.inbox.pop_front();
    next();
  }
  // The data plane has slept as long, and a late control loop does not look now.
  if (node.awake()) run(node, Side::data, [] {});
  stall(node);
}

bool World::held(const Node& node) const {
  return node.control_lag > Duration{} && here(node) - node.judged >= kUnjudgedMax;
}

void World::look_later(Node& node) {
  if (std::exchange(node.look_due, true)) return;
  const auto most = static_cast<std::uint64_t>(node.control_lag.count());
  const Duration lag = Duration(static_cast<std::int64_t>(random_.below(most + 1)));
  events_.after(lag, [this, &node, starts = node.starts] {
    if (!node.running() || node.starts != starts) return;
    if (node.awake()) return look(node);
    node.inbox.emplace_back([this, &node, starts] {
      if (node.running() && node.starts == starts) look(node);
    });
  });
}

// The control loop of a node comes to everything that it missed; then held frames are read.
void World::look(Node& node) {
  if (!std::exchange(node.look_due, false)) return;
  if (held(node)) ledger_.awake(here(node), node.info.key);
  node.control().on_tick(here(node));
  for (const auto& heard : std::exchange(node.unheard, {})) heard();
  pump(node);
  node.judged = here(node);
  if (node.running()) run(node, Side::data, [] {});
}

void World::run(Node& node, Side side, const std::function<void()>& what) {
  const bool late = node.control_lag > Duration{};
  if (late && side == Side::control) {
    node.unheard.push_back(what);
    return look_later(node);
  }
  if (held(node)) {
    checker_.gone(now(), node);
    node.unread.push_back(what);
    return look_later(node);
  }
  // Frames keep their order, whatever ended the hold.
  if (!node.unread.empty()) {
    for (const auto& frame : std::exchange(node.unread, {})) {
      run(node, Side::data, frame);
      if (!node.running()) return;
    }
  }
  if (side == Side::control) {
    what();
    const bool due = !config_.breaks.wake_lost && node.data().next_deadline() <= here(node);
    if (due) node.process->pass(here(node), [] {});
  } else {
    node.process->pass(here(node), what);
    run_follow_up_passes(node);
  }
  const bool due = node.driver->next_deadline() <= here(node);
  if (side == Side::control || due || node.process->notes.wake()) {
    if (late) {
      look_later(node);
    } else {
      pump(node);
    }
  }
  if (node.leaving && here(node) >= node.next_stop_step) step_exit(node);
  if (!node.running()) return;
  run_follow_up_passes(node);  // the driver runs passes too
  check(node);
  schedule_wake(node);
}

// A move that is called off can restore an overdue timer at the very end of a pass, and the durable
// runtime leaves what handlers produce to the next one. So does a pass with more work than its
// budget. The bounds keep a busy loop an error.
void World::run_follow_up_passes(Node& node) {
  int left = workload_.features().timers ? 1 : 0;
  if (config_.durable) left = kDurablePasses;
  for (int full = kFullPasses; full > 0;) {
    int& allowed = node.data().out_of_budget() ? full : left;
    if (allowed == 0 || node.data().next_deadline() > here(node)) return;
    --allowed;
    node.process->pass(here(node), [] {});
  }
}

// Runs the control loop until neither plane has anything left for the other.
void World::pump(Node& node) {
  runtime::Driver& driver = *node.driver;
  for (bool again = true; again;) {
    hand_over(node);
    driver.step(here(node));
    const bool rejoins = driver.removed() && !config_.breaks.place_kept;
    if (rejoins) driver.rejoin(here(node), random_.next());
    again = rejoins || node.process->notes.wake();
  }
  if (config_.breaks.lease_ignored) {
    node.process->pass(here(node), [&] { node.data().cluster().set_strict_until(kNever); });
  }
}

// What the data plane noted down goes to the control plane.
void World::hand_over(Node& node) {
  Notes& notes = node.process->notes;
  for (const NodeKey from : std::exchange(notes.traffic, {})) {
    node.control().on_traffic(here(node), from);
  }
  for (const auto& [from, message] : std::exchange(notes.messages, {})) {
    node.control().on_message(here(node), from, message);
  }
  for (const NodeKey lost : std::exchange(notes.lost, {})) {
    node.driver->on_link_lost(here(node), lost);
  }
  for (const runtime::AdminCall& call : std::exchange(notes.admin, {})) {
    node.process->pass(here(node), [&] {
      runtime::answer_subscription_method(node.data(), call.method, call.payload,
                                          {call.asker.value, call.slot});
    });
  }
  if (auto busy = std::exchange(notes.busy, std::nullopt)) {
    if (config_.invented_load) busy = invent_load(*this, node);
    node.control().on_busy(here(node), std::move(*busy));
  }
  if (auto hosted = std::exchange(notes.hosted, std::nullopt)) {
    // In-process types are announced as the `hosts` fault says.

    node.offered = std::move(*hosted);
    if (announced(node, config_) != node.driver->hosts()) announce(node);
  }
}

void World::announce(Node& node) {
  node.driver->on_hosted_types(here(node), announced(node, config_));
}

void World::step_exit(Node& node) {
  const StopNeeds before = node.stopping.needs;
  node.next_stop_step = here(node) + runtime::GracefulStop::kStepInterval;
  node.process->pass(here(node),
                     [&] { node.stopping = node.stop.step(node.data(), node.stop_deadline); });
  // The workload's callbacks would otherwise keep the node busy with new asks.
  if (!node.takes_calls()) node.process->messenger->calling = false;
  if (node.stopping.leaves && (node.stopping.needs != before || !node.driver->leaving()))
    run(node, Side::control,
        [&node, this] { node.driver->leave(here(node), node.stopping.needs); });
  if (!node.stopping.done) return;
  if (node.stop.waits_for().empty()) {
    ledger_.count("complete_stops");
  } else if (config_.leave_timeout == WorldConfig{}.leave_timeout) {
    fail(node.name + " waited until its deadline for " + std::string(node.stop.waits_for()));
  } else {
    ledger_.count("stops_at_deadline");
  }
  if (const Status outcome = node.stop.outcome(node.data()); config_.lossless && !outcome)
    fail(node.name + " stopped with " + outcome.message());
  const NodeKey key = node.info.key;
  node.process->messenger->plane = nullptr;
  node.data().begin(here(node));
  node.data().abandon(Errc::stopped, "the node stops");
  ledger_.closed(key);
  stop(node, "left");
  events_.after(kRestartAfterLeave, [this, machine = node.machine, starts = node.starts] {
    if (this->node(machine).starts == starts) start(machine, false);
  });
}

void World::check(Node& node) {
  if (held(node)) return checker_.gone(now(), node);
  ledger_.check_due(here(node), node.info.key);
  if (auto broken = checker_.check(now(), node)) fail(*broken);
  if (++checks_ % 32 == 0) {
    if (auto broken = check_limits(node, config_.breaks.limit_lowered ? 10 : 1)) fail(*broken);
  }
  if (ledger_.broken()) fail(*ledger_.broken());
}

void World::schedule_wake(Node& node) {
  Time when = node.look_due ? kNever : node.driver->next_deadline();
  if (!config_.breaks.wake_lost) when = std::min(when, node.data().next_deadline());
  if (node.leaving) when = std::min(when, node.next_stop_step);
  if (when <= here(node)) fail(node.name + " asks to be woken at once, for ever");
  if (node.control_lag > Duration{}) when = std::min(when, node.judged + kUnjudgedMax);
  when = node.clock.world(when);
  if (when == kNever || (node.wake_at <= when && node.wake_at > now())) return;
  node.wake_at = when;
  events_.at(when, [this, machine = node.machine, starts = node.starts, when] {
    Node& woken = this->node(machine);
    if (!woken.running() || woken.starts != starts || woken.wake_at != when) return;
    woken.wake_at = kNever;
    act(woken, Side::data, [] {});
  });
}

}  // namespace shardbus::sim
