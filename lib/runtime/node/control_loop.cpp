#include "runtime/node/control_loop.hpp"

#include <poll.h>
#include <algorithm>
#include <utility>

#include "base/model/features.hpp"
#include "runtime/node/database_pilot.hpp"
#include "transport/now.hpp"
#include "transport/threads.hpp"
#include "wire/heartbeat_codec.hpp"

namespace shardbus::runtime {
namespace {

constexpr Duration kGossipPatience = std::chrono::seconds(2);
constexpr Duration kNet = std::chrono::milliseconds(50);
constexpr Duration kLongPause = failure::Config{}.pause_limit;
constexpr std::size_t kInputsMax = 65536;
constexpr std::size_t kAdminMax = 1024;

}  // namespace

ControlLoop::ControlLoop(transport::ZmqContext& context, transport::GossipSockets gossip,
                         Link& link, observe::Log& log, Readiness& readiness,
                         ControlOptions options, Renew renew)
    : gossip_(std::move(gossip)),
      link_(link),
      log_(log),
      readiness_(readiness),
      options_(std::move(options)),
      renew_(std::move(renew)),
      death_probe_(context.resolver()),
      driver_(options_.control, *this, options_.store),
      discovery_(context, driver_, events_,
                 {options_.control.cluster, options_.seeds, options_.may_bootstrap,
                  options_.control.downing.policy}),
      admin_(link, driver_, discovery_, history_,
             {[this] { return view(); }, options_.databases.get(), options_.store != nullptr}),
      unjudged_max_(std::min(options_.control.failure.pause_limit, kLongPause) / 2) {}

ControlLoop::~ControlLoop() {
  stop();
  join();
}

void ControlLoop::start() {
  judged_ = last_round_ = transport::now();
  history_.observe(last_round_, view());
  looping_ = true;
  thread_ = transport::start_thread("sb-control", [this] {
    loop();
    keep_pulse();
  });
}

void ControlLoop::stop() {
  stopping_ = true;
  wakeup_.signal();
  if (thread_.joinable()) looping_.wait(true);
  judged_ = kNever;
}

void ControlLoop::join() {
  admin_.stop();
  pulsing_ = false;
  wakeup_.signal();
  if (thread_.joinable()) thread_.join();
  options_.databases.reset();
}

void ControlLoop::keep_pulse() {
  constexpr int kPulseMs = 10;
  looping_ = false;
  looping_.notify_all();
  while (pulsing_) {
    link_.set_pulse(transport::now());
    pollfd item{wakeup_.descriptor(), POLLIN, 0};
    if (poll(&item, 1, kPulseMs) > 0) wakeup_.clear();
  }
}

// --- from the data plane ---

// False: not taken. Messages of nodes are repeated until answered, so a full inbox costs them time
// and nothing else; administrative asks have a share of their own. The rest is few, comes once, and
// is always taken.
bool ControlLoop::post(Input input) {
  const bool admin = std::holds_alternative<AdminCall>(input);
  bool wake = false;
  {
    const std::lock_guard lock(mutex_);
    if (admin && admin_waiting_ >= kAdminMax) return false;
    if (std::holds_alternative<FromNode>(input) && inputs_.size() >= kInputsMax) return false;
    admin_waiting_ += admin ? 1 : 0;
    wake = inputs_.empty();
    inputs_.push_back(std::move(input));
  }
  if (wake) wakeup_.signal();
  return true;
}

void ControlLoop::on_control(NodeKey from, ControlMessage message) {
  (void)post(FromNode{from, std::move(message)});
}
void ControlLoop::on_traffic(NodeKey from) {
  const std::lock_guard lock(mutex_);
  traffic_.insert(from);
}
void ControlLoop::on_link_lost(NodeKey node) {
  (void)post(LinkLost{node});
}
void ControlLoop::on_hosted_types(std::vector<HostedType> types) {
  (void)post(Hosted{std::move(types)});
}
void ControlLoop::on_busy(const BusyReport& report) {
  (void)post(report);
}
void ControlLoop::on_admin(AdminCall call) {
  const ReplyAddress asker{call.asker.value, call.slot};
  if (post(std::move(call))) return;
  link_.run([asker](DataPlane& plane) {
    plane.answer(asker, {Errc::overloaded, "too many administrative asks wait", {}});
  });
}
void ControlLoop::log(LogLevel level, std::string_view event, std::string text) {
  log_.write(level, event, text);
}

// --- the loop ---

void ControlLoop::loop() {
  discovery_.open();
  while (!stopping_.load()) {
    wait();
    take_inputs();
    read_gossip();
    read_probes();
    discovery_.step();
    report_placement();
    const Time now = transport::now();
    driver_.step(now);
    if (driver_.removed()) rejoin();
    const std::shared_ptr<const ClusterView> current = view();
    history_.observe(now, current);
    readiness_.update(current);
    last_view_ = current;
    steer_databases(*current);
    // It may have stood still since, and that is for the next round to judge.
    link_.watch(now);
    if (caught_up(now)) judged_ = now;
    options_.each_round(now);
  }
  if (options_.databases) options_.databases->set_role(DatabasePilot::Role::none);
  discovery_.close();
  gossip_.close();
}

// A pause within this node's limit may exceed that of members with shorter timeouts. So handlers
// stay paused until it has had time to read their gossip, which says whether it was removed.
bool ControlLoop::caught_up(Time now) {
  const Duration gap = now - std::exchange(last_round_, now);
  if (gap > kLongPause && options_.control.failure.pause_limit > kLongPause) {
    catching_up_until_ = now + 2 * options_.control.digest_interval;
  }
  return now >= catching_up_until_;
}

void ControlLoop::service_gossip() {
  const Time now = transport::now();
  const Duration patience =
      std::max<Duration>(kGossipPatience, 10 * options_.control.digest_interval);
  gossip_.service(now);
  if (driver_.started() && driver_.control().is_quiescent()) gossip_.excuse_silence(now);
  // Sooner than the reconnect, so that a changed address is found before the node is unreachable.
  for (const std::string& trouble : gossip_.follow_names(now, patience / 3))
    events_.tell(LogLevel::warn, "link.unresolved", trouble + "; check `advertise` on that node");
  gossip_.revive(now, patience);
}

void ControlLoop::wait() {
  service_gossip();
  std::vector<pollfd> items{{wakeup_.descriptor(), POLLIN, 0},
                            {gossip_.descriptor(), POLLIN, 0},
                            {gossip_.events_descriptor(), POLLIN, 0}};
  discovery_.seeds().add_waits(items);
  death_probe_.add_waits(items);
  Time wake = std::min(transport::now() + kNet, death_probe_.next_deadline());
  wake = std::min(
      {wake, driver_.next_deadline(), gossip_.next_deadline(), discovery_.seeds().next_deadline()});
  // Their descriptors speak only on a change: look at the sockets themselves before sleeping.
  const bool ready = gossip_.readable() || discovery_.seeds().may_have_input();
  const auto left = std::max<Duration>(wake - transport::now(), Duration::zero());
  const auto timeout =
      static_cast<int>((left + std::chrono::microseconds(999)) / std::chrono::milliseconds(1));
  poll(items.data(), items.size(), ready ? 0 : timeout);
  if (items[0].revents != 0) wakeup_.clear();
}

void ControlLoop::take_inputs() {
  std::vector<Input> inputs;
  std::set<NodeKey> traffic;
  {
    const std::lock_guard lock(mutex_);
    inputs.swap(inputs_);
    traffic.swap(traffic_);
    admin_waiting_ = 0;
  }
  if (driver_.started()) {
    for (const NodeKey node : traffic) driver_.control().on_traffic(transport::now(), node);
  }
  for (Input& input : inputs) {
    std::visit([this](auto& value) { take(value); }, input);
  }
}

void ControlLoop::take(FromNode& input) {
  if (driver_.started()) driver_.control().on_message(transport::now(), input.from, input.message);
}

void ControlLoop::take(LinkLost& input) {
  driver_.on_link_lost(transport::now(), input.node);
}

void ControlLoop::take(Hosted& input) {
  driver_.on_hosted_types(transport::now(), std::move(input.types));
}

void ControlLoop::take(BusyReport& input) {
  if (driver_.started()) driver_.control().on_busy(transport::now(), std::move(input));
}

void ControlLoop::take(const StopNeeds& needs) {
  driver_.leave(transport::now(), needs);
}

void ControlLoop::steer_databases(const ClusterView& view) {
  using Role = DatabasePilot::Role;
  if (!options_.databases) return;
  if (view.status.authority == Authority::none || view.status.leaving)
    return options_.databases->set_role(Role::none);
  // During a rollout, not every member may be ready for a move.
  const bool paused =
      view.table->orders.suspended || driver_.control().member_lacks(kAutopilotFeature);
  options_.databases->set_role(paused ? Role::suspended : Role::deciding);
}

void ControlLoop::read_gossip() {
  transport::Frame frame;
  while (gossip_.receive(frame)) {
    const NodeKey from = driver_.on_gossip(transport::now(), frame.to_string_view()).digest_from;
    if (from != kNoNode) gossip_.heard(from, transport::now());
  }
}

void ControlLoop::read_probes() {
  for (const std::uint64_t peer : death_probe_.collect(transport::now())) {
    if (driver_.started()) driver_.control().on_proof_of_death(transport::now(), NodeKey{peer});
  }
}

// --- for the driver ---

// In a pass of its own, this thread would run the backlog and miss the leave's deadline.
void ControlLoop::run(Work work) {
  if (!driver_.leaving()) return link_.run(std::move(work));
  link_.post([&link = link_, work = std::move(work)]() mutable { work(link.plane()); });
}

void ControlLoop::subscribe(const NodeInfo& node) {
  gossip_.connect(node.key, node.gossip);
  if (options_.death_proof) death_probe_.track(node.key.value, node.peer);
}

void ControlLoop::unsubscribe(NodeKey node) {
  gossip_.disconnect(node);
  death_probe_.forget(node.value);
}

void ControlLoop::skip_answers(bool skips) {
  gossip_.set_topics(skips ? wire::kEnvelopeTopics : std::string_view());
}

void ControlLoop::probe(const NodeInfo& node) {
  if (options_.death_proof) death_probe_.start(node.key.value, node.peer, transport::now());
}

void ControlLoop::observe(const control::ControlOutput& output) {
  const auto* event = std::get_if<control::Event>(&output);
  if (event == nullptr) return;
  discovery_.observe(*event);
  events_.tell(*event);
}

// A node that lost its place starts again as a new incarnation: nothing of the old one goes on.
void ControlLoop::rejoin() {
  events_.tell(
      LogLevel::warn, "membership.down_self",
      driver_.removal_reason() +
          (driver_.leaving() ? "; it was about to leave" : "; joining again as a new incarnation"));
  discovery_.on_removed();
  driver_.rejoin(transport::now(), options_.control.seed);
}

std::shared_ptr<const ClusterView> ControlLoop::view() const {
  auto view = std::make_shared<ClusterView>();
  view->table = driver_.table();
  view->hosts = driver_.hosts();
  if (driver_.started()) {
    view->status = driver_.control().status();
    view->known = driver_.control().known_types();
  } else {
    view->status.self = driver_.self();
  }
  if (!view->status.in_cluster) view->waits_for = discovery_.waits_for();
  view->founded_anew = discovery_.founded_anew();
  if (last_view_ != nullptr) view->put_off = types_put_off(*last_view_, *view);
  return view;
}

void ControlLoop::report_placement() {
  if (placement_reported_) return;
  const std::string trouble = link_.placement_trouble();
  if (trouble.empty()) return;
  placement_reported_ = true;
  events_.tell(LogLevel::warn, "link.placement_off", trouble);
}

}  // namespace shardbus::runtime
