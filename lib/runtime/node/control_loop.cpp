#include "runtime/node/control_loop.hpp"

#include <poll.h>
#include <algorithm>
#include <array>
#include <cctype>
#include <charconv>
#include <utility>

#include "base/model/features.hpp"
#include "runtime/node/admin.hpp"
#include "runtime/node/admin_orders.hpp"
#include "runtime/node/database_pilot.hpp"
#include "transport/now.hpp"
#include "transport/threads.hpp"

namespace shardbus::runtime {
namespace {

constexpr Duration kGossipPatience = std::chrono::seconds(2);
constexpr Duration kSeedLook = std::chrono::seconds(1);
constexpr Duration kSeedReport = std::chrono::seconds(5);
constexpr Duration kNet = std::chrono::milliseconds(50);
constexpr Duration kLongPause = failure::Config{}.pause_limit;
constexpr std::size_t kInputsMax = 65536;
constexpr std::size_t kAdminMax = 1024;

// What the person who started a refused node can do about it.
std::string way_out(const control::Event& event) {
  if (event.name == "join.refused") {
    if (event.text.starts_with("duplicate_node")) return "; choose another --name for this node";
    if (event.text.starts_with("cluster_mismatch")) return "; set --cluster to that of the seeds";
  }
  if (event.name == "join.two_clusters")
    return "; give every node the same seeds, as only the first of them may found a cluster";
  return "";
}

LogLevel level_of(control::Severity severity) {
  return static_cast<LogLevel>(static_cast<int>(severity));
}

}  // namespace

ControlLoop::ControlLoop(transport::ZmqContext& context, transport::GossipSockets gossip,
                         Link& link, observe::Log& log, Readiness& readiness,
                         ControlOptions options, Renew renew)
    : context_(context),
      gossip_(std::move(gossip)),
      link_(link),
      log_(log),
      readiness_(readiness),
      options_(std::move(options)),
      renew_(std::move(renew)),
      death_probe_(context.resolver()),
      driver_(options_.control, *this, options_.store),
      seeds_(context, options_.seeds,
             [this](LogLevel level, std::string_view event, const std::string& text) {
               tell(level, event, text);
             }),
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
  admin_views_.stop();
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
  seeds_.open(transport::now());
  next_seed_report_ = transport::now() + kSeedReport;
  if (seeds_.none()) begin_control(options_.may_bootstrap);
  while (!stopping_.load()) {
    wait();
    take_inputs();
    read_gossip();
    read_probes();
    probe_former_members();
    ask_seeds();
    read_seeds();
    decide_bootstrap();
    report_placement();
    const Time now = transport::now();
    driver_.step(now);
    if (driver_.removed()) rejoin();
    const std::shared_ptr<const ClusterView> current = view();
    history_.observe(now, current);
    readiness_.update(current);
    steer_databases(*current);
    // It may have stood still since, and that is for the next round to judge.
    link_.watch(now);
    if (caught_up(now)) judged_ = now;
    options_.each_round(now);
  }
  if (options_.databases) options_.databases->set_role(DatabasePilot::Role::none);
  former_members_.close();
  seeds_.close();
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
  // Sooner than the reconnect, so that a changed address is found before the node is unreachable.
  for (const std::string& trouble : gossip_.follow_names(now, patience / 3))
    tell(LogLevel::warn, "link.unresolved", trouble + "; check `advertise` on that node");
  gossip_.revive(now, patience);
}

void ControlLoop::wait() {
  service_gossip();
  std::vector<pollfd> items{{wakeup_.descriptor(), POLLIN, 0},
                            {gossip_.descriptor(), POLLIN, 0},
                            {gossip_.events_descriptor(), POLLIN, 0}};
  for (const int descriptor : seeds_.descriptors()) items.push_back({descriptor, POLLIN, 0});
  death_probe_.add_waits(items);
  Time wake = std::min(transport::now() + kNet, death_probe_.next_deadline());
  wake = std::min({wake, driver_.next_deadline(), gossip_.next_deadline(), seeds_.next_deadline()});
  // Their descriptors speak only on a change: look at the sockets themselves before sleeping.
  const bool ready = gossip_.readable() || seeds_.readable();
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

void ControlLoop::take(StopStage stage) {
  driver_.leave(transport::now(), stage);
}

// What only members can do. It says why this node cannot, rather than whom it does not know.
bool ControlLoop::refuse_outside(const AdminCall& call) {
  static constexpr std::array kOfMembers{"down",    "order",       "plan",      "moves",
                                         "history", "repartition", "partitions"};
  const bool outside = !driver_.in_cluster();
  if (!outside || std::find(kOfMembers.begin(), kOfMembers.end(), call.method) == kOfMembers.end())
    return false;
  link_.run([to = ReplyAddress{call.asker.value, call.slot},
             text = "this node is in no cluster: " + waits_for()](DataPlane& plane) {
    plane.answer(to, {Errc::not_ready, text, {}});
  });
  return true;
}

void ControlLoop::down(const AdminCall& call) {
  const Result<DownArguments> given = admin_down(call.payload);
  const std::vector<Member>& members = driver_.control().members().members;
  const bool member = given && std::any_of(members.begin(), members.end(), [&](const Member& m) {
                        return m.node.name == given->node;
                      });
  Status refused;
  if (!given) {
    refused = given.error();
  } else if (!member) {
    refused = {Errc::no_such_node, "no member is called '" + given->node + "'"};
  } else {
    driver_.control().down(transport::now(), given->node, given->actor);
  }
  link_.run([to = ReplyAddress{call.asker.value, call.slot}, refused](DataPlane& plane) {
    plane.answer(to, refused.ok() ? ReplyView{Errc::ok, {}, "\xc0"}
                                  : ReplyView{refused.code(), refused.text(), {}});
  });
}

void ControlLoop::answer_history(const AdminCall& call) {
  AdminHistory::Hosting hosting{{}, options_.store != nullptr};
  if (driver_.started()) hosting.types = driver_.control().known_types();
  Result<std::string> answer =
      history_.answer(transport::now(), call.method, call.payload, hosting);
  link_.run([to = ReplyAddress{call.asker.value, call.slot}, answer = std::move(answer),
             traced = history_.traced_until()](DataPlane& plane) {
    plane.cluster().trace_entities_until(traced);
    answer_result(plane, to, answer);
  });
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

void ControlLoop::answer_database_plan(const AdminCall& call) {
  link_.run(
      [to = ReplyAddress{call.asker.value, call.slot},
       report = options_.databases ? options_.databases->report() : "\xc0"](DataPlane& plane) {
        plane.answer(to, {Errc::ok, {}, report});
      });
}

void ControlLoop::take(AdminCall& input) {
  if (input.method == "database_plan") return answer_database_plan(input);
  if (AdminHistory::answers(input.method)) return answer_history(input);
  if (AdminStore::answers(input.method)) return admin_store_.answer(std::move(input));
  if (AdminViews::answers(input.method)) return admin_views_.answer(std::move(input));
  if (refuse_outside(input)) return;
  if (input.method == "down") return down(input);
  if (driver_.started()) {
    if (const auto answered = answer_orders(input, transport::now(), driver_.control())) {
      link_.run([call = std::move(input), answer = *answered](DataPlane& plane) {
        const ReplyAddress to{call.asker.value, call.slot};
        if (answer) return plane.answer(to, {Errc::ok, {}, *answer});
        plane.answer(to, {answer.error().code(), answer.error().text(), {}});
      });
      return;
    }
  }
  const LinkCounters counters{link_.net_catches(), link_.inbox_depth(), Link::kInboxMax};
  link_.run([call = std::move(input), view = view(), counters](DataPlane& plane) {
    answer_admin(call, *view, counters, plane);
  });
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

void ControlLoop::probe_former_members() {
  if (!driver_.in_cluster()) return;
  for (const auto& answer : former_members_.poll(transport::now(), driver_.former_members())) {
    driver_.on_former_member(transport::now(), answer.here);
  }
}

// --- seeds ---

void ControlLoop::ask_seeds() {
  if (driver_.in_cluster()) return look_for_others();
  seeds_.ask(transport::now());
  if (seeds_.none() || transport::now() < next_seed_report_) return;
  next_seed_report_ = transport::now() + kSeedReport;
  report_waiting();
}

// Somebody else may have founded a cluster of the same name at the same time: that is told, but not
// mended. The coordinator and nodes without a quorum look too, because a side of a split brain may
// have removed nobody.
void ControlLoop::look_for_others() {
  if (transport::now() < next_seed_look_) return;
  next_seed_look_ = transport::now() + kSeedLook;
  const control::ControlPlane& control = driver_.control();
  const bool follows = control.authority() == Authority::none && control.possible_side().quorum;
  if (follows && !founder_) return;
  seeds_.ask(transport::now());
}

void ControlLoop::report_waiting() {
  const std::string unanswered = seeds_.unanswered();
  // Why it waits has been said then, and more exactly.
  if (std::exchange(refused_, false) && unanswered.empty()) return;
  tell(LogLevel::warn, "join.waiting", waits_for());
}

std::string ControlLoop::waits_for() const {
  if (seeds_.none()) return "it has no seeds";
  const std::string unanswered = seeds_.unanswered();
  if (unanswered.empty() && !refusal_.empty()) return refusal_;
  std::string text = "no answer from seeds " + unanswered + "; trying on";
  if (unanswered.empty()) {
    text = !driver_.started() ? "seeds answer, but none is in a cluster yet"
                              : "a seed is in a cluster, which has not taken this node in yet";
  }
  if (const std::string unfit = seeds_.unfit(); !driver_.started() && !unfit.empty())
    text = unanswered.empty() ? unfit : text + "; " + unfit;
  if (!driver_.started() && !options_.may_bootstrap) {
    text += seeds_.list_is_plain()
                ? "; only the first seed of the list, " + seeds_.first() + ", may found the cluster"
                : "; only a node with bootstrap may found the cluster";
  }
  return text;
}

void ControlLoop::read_seeds() {
  for (const Seeds::Answer& answer : seeds_.read(transport::now())) take(answer);
}

void ControlLoop::take(const Seeds::Answer& answer) {
  const wire::Here& here = answer.here;
  if (here.node.key == driver_.self().key) {
    // Our own address under another name, such as that of the host.
    options_.may_bootstrap = options_.may_bootstrap || answer.first;
    return seeds_.set_unfit(answer.address, std::string(Seeds::kItself));
  }
  const std::string& cluster = options_.control.cluster;
  const bool fits = here.cluster == cluster;
  seeds_.set_unfit(
      answer.address,
      fits ? "" : "is of cluster \"" + here.cluster + "\", this node of \"" + cluster + "\"");
  if (!fits) {
    refused_ = true;
    tell(LogLevel::error, "join.cluster_mismatch",
         "seed=" + answer.address + " cluster_there=" + here.cluster + " cluster_here=" + cluster +
             "; set --cluster to that of the seeds, or --seeds to nodes of this cluster");
    return;
  }
  refounding_.heard(here.node.name, here.cluster_id != 0, transport::now());
  if (!driver_.started() && here.cluster_id != 0 && !driver_.leaving()) begin_control(false);
  if (driver_.started()) driver_.on_seed(transport::now(), here);
}

// The first seed, or the node with `bootstrap`, makes a cluster only when no other seed is in one.
void ControlLoop::decide_bootstrap() {
  if (!options_.may_bootstrap || driver_.leaving()) return;
  if (!driver_.started()) {
    if (seeds_.heard_out(transport::now())) begin_control(true);
    return;
  }
  if (driver_.in_cluster()) return refounding_.over();
  if (!refounding_.due(transport::now())) return;
  refounding_.over();
  founded_anew_ = transport::now();
  tell(LogLevel::warn, "join.founds_anew", "most of the last members are in no cluster any more");
  begin_control(true);
}

void ControlLoop::begin_control(bool bootstrap) {
  founder_ = bootstrap;
  driver_.start(transport::now(), bootstrap);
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

void ControlLoop::probe(const NodeInfo& node) {
  if (options_.death_proof) death_probe_.start(node.key.value, node.peer, transport::now());
}

void ControlLoop::observe(const control::ControlOutput& output) {
  const auto* event = std::get_if<control::Event>(&output);
  if (event == nullptr) return;
  refused_ = refused_ || event->name == "join.refused";
  if (event->name == "join.refused") refusal_ = "refused: " + event->text + way_out(*event);
  if (event->name == "join.accepted") refusal_.clear();
  tell(level_of(event->severity), event->name, with_names(event->text) + way_out(*event));
}

// The cores speak of nodes by key; a person knows their names.
std::string ControlLoop::with_names(const std::string& text) const {
  constexpr std::size_t kDigitsMin = 6;  // fewer are no key
  std::string result;
  for (std::size_t at = 0; at < text.size();) {
    std::size_t end = at + 1;
    const bool begins = at == 0 || std::isalnum(static_cast<unsigned char>(text[at - 1])) == 0;
    while (end < text.size() && std::isdigit(static_cast<unsigned char>(text[end])) != 0) ++end;
    std::uint64_t key = 0;
    const bool is_key = begins && text[at] == 'n' && end - at > kDigitsMin &&
                        std::from_chars(&text[at + 1], text.data() + end, key).ec == std::errc{};
    if (!is_key) end = at + 1;
    result.append(text, at, end - at);
    at = end;
    if (!is_key || !driver_.started()) continue;
    const std::string name = driver_.control().name_of(NodeKey{key});
    if (!name.starts_with('#')) result += "(" + name + ")";
  }
  return result;
}

// A node that lost its place starts again as a new incarnation: nothing of the old one goes on.
void ControlLoop::rejoin() {
  tell(LogLevel::warn, "membership.down_self",
       driver_.removal_reason() + (driver_.leaving() ? "; it was about to leave"
                                                     : "; joining again as a new incarnation"));
  std::vector<std::string> others;
  for (const auto& member : driver_.control().status().members) {
    if (member.member.node.key == driver_.self().key) continue;
    seeds_.add(member.member.node.front, transport::now());
    others.push_back(member.member.node.name);
  }
  const bool minority_may_win = options_.control.downing.policy == DowningPolicy::lease_majority;
  if (!others.empty()) refounding_.lost(std::move(others), minority_may_win);
  founder_ = false;
  driver_.rejoin(transport::now(), options_.control.seed);
}

std::shared_ptr<const ClusterView> ControlLoop::view() const {
  auto view = std::make_shared<ClusterView>();
  view->table = driver_.table();
  view->hosts = driver_.hosts();
  if (driver_.started()) {
    view->status = driver_.control().status();
  } else {
    view->status.self = driver_.self();
  }
  if (!view->status.in_cluster) view->waits_for = waits_for();
  view->founded_anew = founded_anew_;
  return view;
}

void ControlLoop::report_placement() {
  if (placement_reported_) return;
  const std::string trouble = link_.placement_trouble();
  if (trouble.empty()) return;
  placement_reported_ = true;
  tell(LogLevel::warn, "link.placement_off", trouble);
}

void ControlLoop::tell(LogLevel level, std::string_view event, const std::string& text) {
  // Joining is tried again and again, by this node and by those that it has to refuse.
  if (level < LogLevel::warn || !event.starts_with("join.")) return log_.write(level, event, text);
  const auto shown = repeats_.pass(transport::now(), std::string(event), text);
  if (shown) log_.write(level, event, *shown);
}

}  // namespace shardbus::runtime
