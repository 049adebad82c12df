#include "sim/scenario.hpp"

#include <algorithm>

#include "base/model/features.hpp"
#include "base/model/text.hpp"
#include "sim/bank.hpp"
#include "sim/faults.hpp"
#include "sim/repartitions.hpp"
#include "sim/world.hpp"

namespace shardbus::sim {
namespace {

using namespace std::chrono_literals;

constexpr Duration kSafetyPhase = 15s;
constexpr Duration kDurableSafetyPhase = 11s;
constexpr Duration kLivenessPhase = 30s;
// An operator notices that no cluster is left (every side downed itself) and starts one.
constexpr Duration kOperatorAfter = 3s;
constexpr Duration kSidesAfter = 15s;
constexpr std::uint64_t kLargeSalt = 0x1a29e57a7e5;
constexpr std::uint64_t kLimitsSalt = 0x11b175;
constexpr std::uint64_t kQueueLimitSalt = 0x90e0e;
constexpr std::uint64_t kStrictSalt = 0x57121c7;
constexpr std::uint64_t kOrdersSalt = 0x08de85;
constexpr std::uint64_t kPeersSalt = 0x9ee25;
constexpr std::uint64_t kPeerFaultsSalt = 0xfa0175;
constexpr std::uint64_t kLifecycleSalt = 0x11fec7c;
constexpr std::uint64_t kDurableSalt = 0xd07ab1e;
constexpr std::uint64_t kBankWorkersSalt = 0xba2c3027;
constexpr std::uint64_t kCallsSalt = 0xca115;
constexpr std::uint64_t kFirewallSalt = 0xf12e3a11;
constexpr std::uint64_t kFloodSalt = 0xf100d;
constexpr std::uint64_t kLookupSalt = 0x100c0b;
constexpr std::uint64_t kSplitsSalt = 0x5b117;
constexpr std::uint64_t kAutopilotSalt = 0xa0709;
constexpr std::uint64_t kStoreFaultsSalt = 0x5707e;

// Of the quiet time before the last asks: whatever a silent link does not know yet, its pings tell.
constexpr Duration kCalmingDown = 2500ms;
// And handlers that were begun before come to their end.
constexpr Duration kLastHandlers = 6s;
constexpr Duration kLastPhase = 12s;
constexpr Duration kBankDrains = 45s;

class Scenario {
 public:
  explicit Scenario(const ScenarioOptions& options)
      : options_(options), random_(options.seed * 2 + 1), world_(make_config()) {
    NetworkConfig network = make_network();
    if (options_.enqueue) draw_queue_limit();
    if (world_.config().workload.features.large_states)
      network.bytes_per_second = mix_.lossless ? 25'000'000 : 2'500'000;
    world_.network().configure(network);
    const bool calls = !options_.plain && Random(options_.seed ^ kCallsSalt).chance(0.7);
    if (world_.config().durable)
      bank_ = std::make_unique<Bank>(world_, calls, options_.versions, options_.watches);
    if (options_.enqueue) bank_->start_enqueueing();
    if (options_.refusals) bank_->start_refusals();
    if (options_.releases) bank_->start_releases();
    if (options_.followers) bank_->start_following();
    if (options_.subscriptions) bank_->start_subscribing();
    if (options_.slot_ids) bank_->use_slot_ids();
  }

  ScenarioResult run() {
    FaultDriver faults(world_, types_, mix_.lossless);
    plan_ = draw_faults(random_.next(), mix_, world_.machines(), safety_phase());
    add_orders(options_.seed ^ kOrdersSalt, mix_, world_.machines(), safety_phase(), plan_);
    world_.start(0, true);
    add_peers();
    if (!mix_.lossless && (bank_ || options_.downing.policy == DowningPolicy::lease_majority)) {
      add_store_faults(options_.seed ^ kStoreFaultsSalt, world_.machines(), safety_phase(), plan_);
    }
    if (world_.config().false_refusals) {
      add_firewalls(options_.seed ^ kFirewallSalt, world_.machines(), safety_phase(), plan_);
    }
    if (!mix_.lossless && !mix_.resets_only && Random(~options_.seed ^ kLookupSalt).chance(0.25)) {
      add_stalled_lookups(options_.seed ^ kLookupSalt, world_.machines(), safety_phase(), plan_);
    }
    if (options_.splits)
      add_repartitions(options_.seed ^ kSplitsSalt, mix_, world_.machines(), safety_phase(), plan_);
    for (int i = 1; i < world_.machines(); ++i) {
      world_.after(milliseconds(0, 1500), [this, i] { world_.start(i, false); });
    }
    faults.schedule(plan_, options_.without);
    if (options_.rollbacks) bank_->plan_failovers(safety_phase());
    const bool held = world_.run_for(safety_phase());
    faults.end();
    if (held) recover();
    return finish(faults.begun());
  }

 private:
  WorldConfig make_config() {
    WorldConfig config;
    config.seed = options_.seed;

    config.breaks = breaks_named(options_.break_name);
    options_.versions = options_.versions || options_.releases;
    options_.workers = options_.workers || options_.versions || config.breaks.stale_output;
    options_.rollbacks =
        options_.rollbacks || config.breaks.history_unchecked || config.breaks.timeline_unnamed;
    options_.subscriptions = options_.subscriptions || config.breaks.concerns_subscriptions();
    config.durable = options_.durable || options_.subscriptions || options_.rollbacks ||
                     options_.watches || options_.followers || options_.enqueue ||
                     options_.refusals || options_.slot_ids || options_.workers ||
                     config.breaks.epoch_unchecked || config.breaks.reply_before_commit;
    const auto drawn = static_cast<int>(random_.between(3, config.durable ? 5 : 7));
    config.machines = options_.machines != 0 ? options_.machines : drawn;
    const auto shards = static_cast<std::uint32_t>(random_.between(1, config.durable ? 8 : 24));
    types_ = {HostedType{"cart", shards}, HostedType{"user", 1 + shards / 3}};
    // Drawn apart, so that it changes nothing else of a seed.
    types_.front().placement.strict = Random(options_.seed ^ kStrictSalt).chance(0.4);
    config.lossless = random_.chance(0.25) && !options_.rollbacks;
    mix_ = draw_mix(random_, config.lossless);
    if (options_.splits && !config.lossless && !mix_.has(Fault::crash))
      mix_.kinds.push_back(Fault::crash);
    config.overlap_allowed = mix_.overlap_allowed();
    config.workload.entities =
        static_cast<std::uint32_t>(random_.between(4, config.durable ? 16 : 30));
    config.workload.pace = milliseconds(20, 120);
    config.workload.patient = config.lossless;
    config.workload.threaded = random_.chance(0.3);
    config.workload.overloads = options_.overload;
    config.workload.worker_slots = options_.overload || options_.worker_slots;
    if (!config.lossless && random_.chance(0.3)) narrow(config.data);
    if (options_.entities != 0) config.workload.entities = options_.entities;
    if (config.durable) {
      draw_durability(config);
      if (!options_.plain) draw_bank_workers();
    } else if (!options_.plain) {
      draw_lifecycle(config);
      draw_peers(config);
      draw_floods(config);
    }
    if (options_.sticky_workers) keep_one_sticky_worker(config);
    draw_firewall(config);
    draw_limits(config);
    config.data.traits.features.emplace_back(kCloseFeature);
    if (options_.splits && !config.durable)
      config.data.traits.features.emplace_back(kPartitionsFeature);
    if (options_.autopilot) draw_autopilot(config);
    if (options_.quiescent) allow_quiescence(config);
    config.types = types_;
    config.downing = options_.downing;
    const bool by_size = config.downing.policy == DowningPolicy::static_quorum;
    if (by_size && config.downing.quorum_size == 0) {
      config.downing.quorum_size = static_cast<std::uint32_t>(config.machines / 2 + 1);
    }
    config.hash_trace = options_.hash_trace;
    config.trace = options_.trace;
    return config;
  }

  [[nodiscard]] Duration safety_phase() const { return bank_ ? kDurableSafetyPhase : kSafetyPhase; }

  void keep_one_sticky_worker(WorldConfig& config) {
    config.workload.sticky_workers = types_.back().attached = true;
    workers_ = options_.versions ? 2 : 1;
    config.data.client_credit = runtime::DataConfig{}.client_credit;  // see draw_floods
    if (!mix_.resets_only) mix_.kinds.push_back(Fault::leave);
  }

  void draw_autopilot(WorldConfig& config) {
    Random random(options_.seed ^ kAutopilotSalt);
    config.autopilot = {.mode = AutopilotMode::act, .changes_per_minute = 120, .merge_after = 1s};
    config.invented_load = true;
    NodeFeatures& features = config.data.traits.features;
    for (const std::string_view feature : {kPartitionsFeature, kLoadFeature, kAutopilotFeature}) {
      if (std::ranges::count(features, feature) == 0) features.emplace_back(feature);
    }
    // The others keep the default placement, which the autopilot overrides.
    for (HostedType& type : types_) {
      if (type.attached || random.chance(0.3)) continue;
      type.placement.strategy = kLoadAware;
      type.placement.rebalance.load_smoothing_seconds = 1;
    }
  }

  void allow_quiescence(WorldConfig& config) {
    config.quiescent = true;
    NodeFeatures& features = config.data.traits.features;
    if (std::ranges::count(features, kQuiescenceFeature) == 0)
      features.emplace_back(kQuiescenceFeature);
    types_.front().placement.strict = types_.front().placement.strict && options_.seed % 4 == 0;
  }

  void draw_firewall(WorldConfig& config) const {
    if (config.lossless || config.resets_only) return;
    if (!Random(~options_.seed ^ kFirewallSalt).chance(0.25)) return;
    config.false_refusals = config.overlap_allowed = true;
    if (!config.durable) config.data.traits.features = {std::string(kHealingFeature)};
  }

  void draw_durability(WorldConfig& config) {
    Random random(options_.seed ^ kDurableSalt);
    clients_ = static_cast<int>(random.below(3));
    if (random.chance(0.8)) config.workload.pace *= 2;
    for (HostedType& type : types_) {
      type.placement.strict = type.placement.strict && !config.lossless && random.chance(0.4);
      type.placement.persistence = random.chance(0.5) ? Persistence::state : Persistence::events;
      if (options_.followers || options_.subscriptions)
        type.placement.persistence = Persistence::events;
      type.placement.store = Database::kIdentity;
    }
    runtime::DataConfig& data = config.data;
    data.traits.features = features_of({}, {});
    if (options_.enqueue) data.traits.features.push_back(std::string(kEnqueueFeature) + " 1");
    if (random.chance(0.5)) data.remember.mode = RememberMode::strict;
    if (random.chance(0.5)) data.remember.on_failure = RememberFailure::fail_closed;
    // States and events have 3 to 9 bytes, so shards keep changing their lane.
    if (options_.seed % 2 == 0) data.large_value_bytes = 6;
    if (config.lossless) return;
    // Mostly short, so that pauses and outages outlast them.
    data.store.lease_time = 500ms * (1 << random.below(4));
    data.store.timeout = 200ms * (1 << random.below(5));
  }

  void draw_bank_workers() {
    Random random(options_.seed ^ kBankWorkersSalt);
    if (!random.chance(0.5) && !options_.workers && !options_.overload) return;
    workers_ = static_cast<int>(random.between(1, 4)) + (options_.versions ? 2 : 0);
    types_.back().attached = true;
    if (!random.chance(0.4) && !options_.workers) return;
    types_.front().attached = true;
    types_.front().placement.strict = false;
  }

  void draw_lifecycle(WorldConfig& config) {
    Random random(options_.seed ^ kLifecycleSalt);
    if (random.chance(0.6)) config.workload.features = draw_features(random);
    config.workload.features.large_states = Random(options_.seed ^ kLargeSalt).chance(0.1);
    config.resets_only = !config.lossless && random.chance(0.2);
    config.workload.increments = config.resets_only || (config.lossless && random.chance(0.5));
    // Even a join can interrupt the lease, and a strict handler that resumes then loses its reply.
    if (config.workload.features.waits && (config.lossless || config.resets_only)) {
      types_.front().placement.strict = false;
    }
    if (!config.resets_only) return;
    mix_ = {.kinds = {Fault::reset}, .resets_only = true};
    config.overlap_allowed = false;
  }

  void draw_peers(WorldConfig& config) {
    Random random(options_.seed ^ kPeersSalt);
    if (random.chance(0.6)) clients_ = static_cast<int>(random.between(1, 3));
    if (random.chance(0.4) || options_.overload) workers_ = static_cast<int>(random.between(1, 4));
    if (!config.workload.features.any() && !options_.splits && !options_.autopilot)
      old_workers_ = random.chance(0.5) ? workers_ : workers_ / 2;
    types_.back().attached = workers_ > 0;
    // Clients take a share of the load instead of adding to it.
    config.workload.pace = config.workload.pace * (config.machines + clients_) / config.machines;
  }

  void draw_floods(WorldConfig& config) const {
    Random random(options_.seed ^ kFloodSalt);
    if (!random.chance(config.lossless ? 0.4 : 0.1)) return;
    config.workload.floods = config.workload.threaded = true;
    config.data.buffered_messages = static_cast<std::uint32_t>(random.between(20, 100));
    config.data.peer_credit = static_cast<std::uint32_t>(random.between(64, 128));
    // The simulated workers do not count their credit.
    if (workers_ == 0)
      config.data.client_credit = static_cast<std::uint32_t>(random.between(32, 128));
  }

  void add_peers() {
    if (clients_ + workers_ == 0) return;
    for (int i = 0; i < clients_; ++i) world_.add_client(i != 1);
    for (int i = 0; i < workers_; ++i)
      bank_ ? bank_->add_worker() : world_.add_worker(types_.back(), i >= old_workers_);
    add_peer_faults(options_.seed ^ kPeerFaultsSalt, mix_, world_.machines(), safety_phase(),
                    plan_);
  }

  // Small credit only slows a sender. A short timeout may cut work, but must break no invariant.
  void draw_limits(WorldConfig& config) {
    Random random(options_.seed ^ kLimitsSalt);
    const auto small = [&random](std::uint64_t least, std::uint64_t doublings) {
      return static_cast<std::uint32_t>(
          random.between(least, least << random.between(1, doublings)));
    };
    if (random.chance(0.3)) config.data.client_credit = small(config.lossless ? 64 : 2, 6);
    if (config.lossless || mix_.resets_only) return;
    const auto shorten = [&](Duration& timeout, std::uint64_t least_ms, std::uint64_t doublings) {
      if (random.chance(0.3)) timeout = std::chrono::milliseconds(small(least_ms, doublings));
    };
    shorten(config.leave_timeout, 1, 12);
    shorten(config.data.ping_interval, 250, 3);
    shorten(config.data.handoff_timeout, 10, 9);
    shorten(config.data.held_wait, 500, 5);
  }

  void draw_queue_limit() {
    Random random(options_.seed ^ kQueueLimitSalt);
    if (random.chance(0.3))
      world_.limit_stored_tells(random.between(1, std::uint64_t{4} << random.below(7)));
  }

  // Limits that a few messages reach.
  void narrow(runtime::DataConfig& data) {
    data.buffered_messages = static_cast<std::uint32_t>(random_.between(10, 60));
    data.peer_credit = static_cast<std::uint32_t>(random_.between(8, 64));
    data.pending_asks = static_cast<std::uint32_t>(random_.between(30, 120));
  }

  NetworkConfig make_network() {
    NetworkConfig network;
    network.delay_min = 100us;
    network.delay_max = std::chrono::microseconds(random_.between(200, 3000));
    if (random_.chance(0.5)) network.gossip_drop = static_cast<double>(random_.below(20)) / 100;
    if (random_.chance(0.5)) network.gossip_duplicate = 0.05;
    if (random_.chance(0.5)) {
      network.tail = 0.01;
      network.tail_max = milliseconds(10, 400);
    }
    if (random_.chance(0.5)) network.refusal = 0.003;
    if (Random sockets(~options_.seed ^ kLimitsSalt); sockets.chance(0.3))
      network.high_water_mark = sockets.between(4, 32);
    if (options_.calm) return NetworkConfig{};
    return network;
  }

  Duration milliseconds(std::uint64_t low, std::uint64_t high) {
    return std::chrono::milliseconds(random_.between(low, high));
  }
  void uncordon_all() {
    for (int i = 0; i < world_.machines(); ++i) {
      world_.order({coordinator::OrderKind::uncordon, world_.node(i).name, {}, {}, {}});
    }
  }
  // Liveness: everything works again; within the time all must agree and everything be owned.
  void recover() {
    healed_at_ = world_.now();
    world_.heal();
    NetworkConfig calm = world_.network().config();
    calm.gossip_drop = std::min(calm.gossip_drop, 0.05);
    world_.network().configure(calm);
    for (int i = 0; i < world_.machines(); ++i) {
      world_.resume(i);
      world_.host(i, types_);
      world_.start(i, false);
    }
    const Time begin = world_.now();
    while (world_.now() < begin + kLivenessPhase && world_.run_for(100ms)) {
      if (world_.unsettled().empty()) {
        settled_after_ = world_.now() - begin;
        if (options_.autopilot) {  // faults and orders may have kept it paused until now
          world_.order({coordinator::OrderKind::resume, {}, {}, {}, {}});
          if (!world_.run_for(4s)) return;
        }
        if (options_.versions) uncordon_all();  // the only canary may be at a drained node
        return bank_ ? close_bank() : finish_work();
      }
      const bool late = world_.now() - begin > kOperatorAfter;
      world_.confirm();
      uncordon_all();
      // Two sides of one cluster heal by themselves; two clusters never merge.
      if (world_.now() - begin > kSidesAfter) {
        for (const int machine : world_.beside_the_largest()) {
          world_.crash(machine);
          world_.start(machine, false);
        }
      }
      if (late && !world_.anybody_in_cluster()) {
        world_.crash(0);
        world_.start(0, true);
      }
      // A leaving node waits for its asks, which a standing overload can queue for a minute.
      for (int i = 0; i < world_.machines() && world_.now() - begin > kLivenessPhase / 3; ++i) {
        if (world_.node(i).leaving) world_.quiet();
      }
      // Pauses and restarts that were under way.
      for (int i = 0; i < world_.machines(); ++i) world_.resume(i);
    }
    if (!world_.broken()) unsettled_ = world_.unsettled();
  }

  // Every entity answers every node, and everything that was sent has come to its end.
  void finish_work() {
    world_.quiet();
    if (!world_.run_for(kCalmingDown + kLastHandlers)) return;
    world_.ask_everything();
    const Time begin = world_.now();
    std::string unfinished = "nothing was asked";
    while (!unfinished.empty() && world_.now() < begin + kLastPhase && world_.run_for(100ms)) {
      unfinished = world_.unfinished();
      world_.go_on_asking();
      // What rested after a move may be moved for balance only now.
      if (unfinished.empty()) unfinished = world_.unsettled();
    }
    if (!world_.broken()) unsettled_ = unfinished;
  }

  // Outboxes and reminders have to drain first, because the audit wakes every account.
  void close_bank() {
    world_.quiet();
    bank_->quiet();
    if (!drain_bank()) return;
    bank_->audit();
    drain_bank();
  }

  bool drain_bank() {
    const Time end = world_.now() + kBankDrains;
    while (world_.run_for(200ms)) {
      std::string unfinished = bank_->unfinished();
      if (unfinished.empty()) unfinished = world_.unsettled();
      if (unfinished.empty()) return true;
      if (world_.now() < end) continue;
      unsettled_ = unfinished + outcome_with_more_time();
      break;
    }
    return false;
  }

  // The seed has failed either way. This tells a slow backlog from one that is stuck.
  std::string outcome_with_more_time() {
    const Time limit = world_.now();
    while (world_.now() < limit + 2 * kBankDrains && world_.run_for(1s)) {
      if (bank_->unfinished().empty() && world_.unsettled().empty())
        return "; it drained " + to_text(world_.now() - limit) + " after the limit";
    }
    return "; " + world_.broken().value_or("nor had it drained after three times the limit");
  }

  ScenarioResult finish(std::uint64_t faults) {
    ScenarioResult result;
    result.broken = world_.broken();
    if (!unsettled_.empty()) {
      result.broken = world_.readable("not settled " + to_text(world_.now() - healed_at_) +
                                      " after healing: " + unsettled_);
    }
    if (result.broken) {
      *result.broken += "\nat " + to_text(world_.now().time_since_epoch() - Duration(1s)) + "\n" +
                        world_.state_text();
    }
    result.events = world_.events();
    result.faults = faults;
    result.plan = plan_;
    result.messages = world_.ledger().sent();
    result.handled = world_.ledger().handled();
    result.answered = world_.ledger().answered();
    result.overlaps = world_.checker().overlaps();
    result.longest_overlap = world_.checker().longest_overlap();
    result.settled_after = settled_after_;
    result.trace_hash = world_.trace_hash();
    result.activity = world_.ledger().activity();
    const auto decided = [](const auto& one) { return one.first.starts_with("autopilot."); };
    if (std::ranges::any_of(result.activity, decided)) result.activity["autopilot_seeds"] = 1;
    result.marks = world_.marks();
    result.machines = world_.machines();
    return result;
  }

  ScenarioOptions options_;
  // The world is made last: its configuration is drawn from what stands above it.
  Random random_;
  std::vector<HostedType> types_;
  FaultMix mix_;
  int clients_ = 0;
  int workers_ = 0;
  int old_workers_ = 0;  // how many of them speak protocol 1.0
  std::unique_ptr<Bank> bank_;
  World world_;
  std::vector<PlannedFault> plan_;
  Time healed_at_{};
  Duration settled_after_{};
  std::string unsettled_;
};

}  // namespace

ScenarioResult run_scenario(const ScenarioOptions& options) {
  return Scenario(options).run();
}

}  // namespace shardbus::sim
