#include "runtime/node/node_core.hpp"

#include <algorithm>
#include <future>
#include <random>
#include <stdexcept>
#include <thread>
#include <utility>

#include "base/hash.hpp"
#include "base/model/features.hpp"
#include "core/delivery/refusals.hpp"
#include "core/placement/planners.hpp"
#include "runtime/node/database_pilot.hpp"
#include "runtime/shared/user_code.hpp"
#include "runtime/subscriptions/damaged_start.hpp"
#include "shardbus/node.hpp"
#include "shardbus/store.hpp"
#include "shardbus/version.hpp"
#include "transport/blocking_ask.hpp"
#include "transport/cancellable_ask.hpp"
#include "transport/descriptors.hpp"
#include "transport/node_addresses.hpp"
#include "transport/now.hpp"
#include "transport/seeds.hpp"
#include "transport/threads.hpp"
#include "transport/validate.hpp"

namespace shardbus::runtime {
namespace {

constexpr const char* kInboxFull = "the node's inbox is full";
constexpr std::size_t kDescriptorsToStart = 40;

// Says where a port came from that nobody wrote down.
Status with_origin(Status failed, const std::string& endpoint, unsigned offset,
                   const std::string& option) {
  if (failed.code() != Errc::address_in_use) return failed;
  return {failed.code(), endpoint + ", which is the port of `listen` plus " +
                             std::to_string(offset) + "; `" + option + "` sets another one"};
}

template <class T>
std::shared_ptr<T> borrowed(const std::shared_ptr<T>& owner) {
  return {std::shared_ptr<void>(), owner.get()};
}

Time leave_deadline(milliseconds from_now) {
  return transport::now() + std::clamp(from_now, milliseconds(0), kLongestDelay);
}

std::uint64_t start_time() {
  const auto since = std::chrono::system_clock::now().time_since_epoch();
  return static_cast<std::uint64_t>(
      std::chrono::duration_cast<std::chrono::microseconds>(since).count());
}

}  // namespace

Result<std::shared_ptr<NodeCore>> NodeCore::start(NodeOptions options, PlainPorts ports) {
  if (Status isolated = check_testing(options); !isolated) return isolated;
  if (options.testing.enabled) options.store.url = "memory";
  Status valid = transport::validate(options);
  if (valid) valid = check_plain_ports(options, ports);
  if (!valid) return valid;
  options.seeds = transport::normal_seeds(options.seeds).value();
  if (options.max_state_bytes == 0)
    return Status(Errc::invalid_argument, "max_state_bytes is 0; allowed: 1 or more");
  if (const double ratio = options.tracing.sample_ratio; !(ratio >= 0 && ratio <= 1)) {
    return Status(Errc::invalid_argument,
                  "tracing.sample_ratio is " + std::to_string(ratio) + "; allowed: 0 to 1");
  }
  if (Status free = transport::require_descriptors(kDescriptorsToStart); !free) return free;
  auto core = transport::make_fork_safe<NodeCore>(std::move(options), std::move(ports));
  Status opened = core->open();
  if (!opened) return opened;
  return core;
}

NodeCore::NodeCore(NodeOptions options, PlainPorts ports)
    : options_(std::move(options)),
      log_(options_.log, "node=" + (options_.name.empty() ? options_.listen : options_.name)),
      ports_(std::move(ports), log_) {
  test_.unix_ms = static_cast<std::int64_t>(start_time() / 1'000'000 * 1000);  // a whole second
  test_.recover = options_.testing.recover;
}

NodeCore::~NodeCore() {
  (void)halt();
}

Status NodeCore::bind(std::string& front, std::string& peer, std::string& gossip,
                      std::optional<transport::GossipSockets>& sockets) {
  const auto local = transport::listen_addresses(options_, context_.resolver());
  if (!local) return local.error();
  front = local->front;
  peer = local->peer;
  gossip = local->gossip;
  auto link = Link::open(context_, {front, peer, options_.placement, options_.unix_sockets,
                                    access_.guard(), log_sink(), options_.run_on_caller});
  if (!link && link.error().cause() == Link::kCauseFront) {
    if (link.error().code() != Errc::address_in_use) return link.error().with_cause({});
    return Status{link.error().code(), front + "; `listen` sets another address"};
  }
  if (!link && options_.peer_listen.empty()) {
    return with_origin(link.error(), peer, 1, "peer_listen");
  }
  if (!link) return link.error();
  auto bound = transport::GossipSockets::bind(context_, gossip, access_.guard());
  if (!bound && options_.gossip_listen.empty()) {
    return with_origin(bound.error(), gossip, 2, "gossip_listen");
  }
  if (!bound) return bound.error();
  link_ = std::move(*link);
  sockets.emplace(std::move(*bound));
  const auto advertised = transport::advertised_addresses(
      options_, {link_->front_endpoint(), link_->peer_endpoint(), sockets->endpoint()});
  if (!advertised) return advertised.error();
  front = advertised->front;
  peer = advertised->peer;
  gossip = advertised->gossip;
  return {};
}

LogSink NodeCore::log_sink() {
  return [this](LogLevel level, std::string_view event, std::string_view text) {
    log_.write(level, event, text);
  };
}

Status NodeCore::open_stores() {
  const LogSink log = log_sink();
  store_ = std::move(options_.store.custom);
  if (store_ != nullptr) options_.store.url.clear();
  if (!options_.store.url.empty()) {
    auto opened = open_store(options_.store, options_.cluster, StoreAccess::read_write, log);
    if (!opened) return opened.error();
    store_ = std::move(*opened);
    log(LogLevel::info, "store.opened",
        "store=" + store_->describe().location + " cluster=" + options_.cluster);
  }
  if (options_.downing == DowningPolicy::lease_majority && !store_->describe().shared) {
    return {Errc::invalid_argument,
            "downing = lease-majority needs a store that all nodes share, such as PostgreSQL"};
  }
  remembered_ = std::move(options_.remember.custom);
  if (remembered_ == nullptr && !options_.remember.url.empty()) {
    auto opened = open_remember_store(options_.remember, options_.cluster, log);
    if (!opened) return opened.error();
    remembered_ = std::move(*opened);
  }
  if (remembered_ == nullptr && store_ != nullptr) remembered_ = store_->remember_store();
  options_.store.custom = borrowed(store_);
  if (store_ != nullptr)
    stored_releases_ = ReleaseStore::read_all(*store_, subscription::possible_subscribers(*store_));
  options_.remember.custom = borrowed(remembered_);
  return remembered_ == nullptr ? Status() : store_calls_.prepare();
}

void NodeCore::close_stores() {
  // Closing one of our own stores ends a call that is waiting for its database.
  if (!options_.store.url.empty()) store_.reset();
  store_calls_.stop();
  remembered_.reset();
  store_.reset();
}

Status NodeCore::open() {
  if (Status loaded = access_.load(ports().pub_types); !loaded) return loaded;
  std::optional<transport::GossipSockets> gossip;
  Status bound = bind(info_.front, info_.peer, info_.gossip, gossip);
  if (bound) bound = ports_.bind(context_, access_.guard(), options_.sessions);
  if (!bound) return bound;
  info_.name = options_.name.empty() ? transport::default_node_name(info_.front) : options_.name;
  info_.incarnation = start_time();
  info_.key = node_key(info_.name, info_.incarnation);
  log_.rename("node=" + info_.name);
  access_.start({link_->front_endpoint(), link_->peer_endpoint(), gossip->endpoint(),
                 ports().pull_listen, ports().pub_listen});
  if (Status stores = open_stores(); !stores) return stores;
  if (options_.workers > 0) {
    pool_ = std::make_unique<HandlerThreads>(
        options_.workers, [this] { return control_->awake(transport::now()); },
        [&link = *link_](UniqueFunction<void()> done) {
          link.run([done = std::move(done)](DataPlane&) mutable { done(); });
        });
  }

  ControlOptions control;
  control.control.cluster = options_.cluster;
  control.control.testing = options_.testing.enabled;
  control.control.self = info_;
  control.control.seed = std::random_device{}();
  control.control.digest_interval = options_.gossip_interval;
  control.control.traits = traits();
  control.control.planner = placement::with_custom(options_.allocation_strategies);
  control.control.stable_after = options_.stable_after;
  control.control.downing = {options_.downing, options_.quorum_size, options_.down_if_alone};
  control.control.min_members = options_.min_members;
  control.control.autopilot = options_.autopilot;
  control.control.handoff_timeout = options_.handoff_timeout + std::chrono::seconds(2);
  control.control.failure_timeout = options_.failure_timeout;
  control.control.failure = failure::config_for(options_.failure_timeout, options_.stable_after);
  control.store = options_.store.custom;
  control.death_proof = options_.death_proof;
  control.databases = DatabasePilot::start(options_, log_);
  control.each_round = [this](Time now) {
    if (memory_.poll(now)) link_->post([] {});  // a pass, to withhold or renew credit
    ports_.service(now);
  };
  control.may_bootstrap =
      options_.bootstrap || options_.seeds.empty() || options_.seeds.front() == info_.front;
  for (const std::string& seed : options_.seeds) {
    if (seed != info_.front) control.seeds.push_back(seed);
  }
  // Started again after a crash, it would make a second cluster beside the nodes that joined it.
  if (control.seeds.empty()) {
    log_.write(LogLevel::info, "join.no_seeds",
               "no seeds but this node: founds a cluster of its own; if others will join, give "
               "every node the same "
               "seeds, two or more, to be able to restart this one");
  }
  control_ = std::make_unique<ControlLoop>(context_, std::move(*gossip), *link_, log_, readiness_,
                                           std::move(control),
                                           [this](const NodeInfo& self) { renew(self); });
  std::unique_ptr<DataPlane> plane = make_plane(info_);
  for (const auto& [type, stored] : stored_releases_)
    plane->parts().catalog.presume_releases(type, stored);
  link_->install(std::move(plane));
  control_->start();
  ports_.start(*link_);
  return {};
}

NodeTraits NodeCore::traits() const {
  NodeTraits traits{options_.zone, options_.roles, options_.capacity, kVersion};
  std::sort(traits.roles.begin(), traits.roles.end());
  traits.features = features_of(options_.partitioners, options_.allocation_strategies);
  if (options_.autopilot.mode != AutopilotMode::off)
    traits.features.emplace_back(kAutopilotFeature);
  traits.features.push_back(enqueue_feature(store_.get(), options_.proxy, info_.name));
  return traits;
}

std::unique_ptr<DataPlane> NodeCore::make_plane(const NodeInfo& self) {
  DataConfig config;
  config.self = self;
  config.traits = traits();
  config.partitioners = options_.partitioners;
  config.store = options_.store;
  config.remember = options_.remember;
  config.proxy = options_.proxy;
  config.cluster = options_.cluster;
  const auto random = [] {
    return (std::uint64_t{std::random_device{}()} << 32) | std::random_device{}();
  };
  config.seed = random();
  config.id_secret = random();  // not drawn from that seed, whose numbers clients see
  config.client_credit = options_.client_credit;
  config.peer_credit = options_.peer_credit;
  config.buffered_messages = options_.buffered_messages;
  config.sessions = options_.sessions;
  config.pending_asks = options_.pending_asks;
  config.ping_interval = options_.ping_interval;
  config.handoff_timeout = options_.handoff_timeout;
  config.max_state_bytes = options_.max_state_bytes;
  // Until then nobody else may have the shards of this node, should it stand still.
  config.worker_lease = options_.failure_timeout + options_.stable_after - options_.gossip_interval;
  config.clock = transport::now;
  config.wall_clock = std::chrono::system_clock::now;
  config.tracing = options_.tracing;
  config.trace_seed = random();
  config.pools = [this] {
    std::vector<PoolUse> pools{blocking_.use()};
    if (pool_ != nullptr) pools.push_back(pool_->use());
    return pools;
  };
  config.pulse = &link_->pulse();
  config.memory_full = &memory_.full();
  if (options_.limits.max_memory_bytes != 0) config.memory_use = &memory_.use();
  if (options_.testing.enabled) config.test = &test_;
  access_.configure(config);
  ports_.configure(config);
  auto plane = std::make_unique<DataPlane>(std::move(config), *link_, *control_, weak_from_this(),
                                           pool_.get());
  plane->cluster().set_joining(true);  // a call can come before the driver's first step
  return plane;
}

std::vector<EntityType> NodeCore::hosted() {
  const std::lock_guard lock(hosted_mutex_);
  return hosted_;
}

// A new incarnation: entities, sessions and asks of the old one end here.
void NodeCore::renew(const NodeInfo& self) {
  std::vector<EntityType> types = hosted();
  link_->replace(make_plane(self), [&](std::unique_ptr<DataPlane> old) {
    link_->plane().front().set_policy(access_.policy());  // it may have been reloaded meanwhile
    for (EntityType& type : types) (void)link_->plane().host(std::move(type));
    // This comes second, so that a conflict only holds a type back until the history is read.
    for (auto& [type, stored] : stored_releases_) {
      const TypeReleases::Stored* const read = old->parts().catalog.releases().at(type).as_stored();
      if (read != nullptr) stored = *read;
      link_->plane().parts().catalog.presume_releases(type, stored);
    }
    old->retire("the node lost its place in the cluster");
    link_->plane().count_on(*old);
    link_->plane().parts().catalog.announce();  // behind any list that the old plane has queued
  });
}

// Logged too, because a program that ignores the status would only see no_such_type later.
Status NodeCore::host(EntityType type, bool may_repeat) {
  if (inherited()) return fork_.stopped_error();
  const std::string name = type.name.substr(0, wire::kTypeBytesMax);
  const std::string subject = "type=" + name + " ";
  for (const std::string& warning : type.warnings)
    log_.write(LogLevel::warn, "host.warning", subject + warning);
  Status hosted = try_host(std::move(type), may_repeat);
  if (!hosted) log_.write(LogLevel::error, "host.failed", subject + "error=" + hosted.message());
  return hosted;
}

Status NodeCore::try_host(EntityType type, bool may_repeat) {
  Status valid = transport::validate(type);
  if (!valid) return valid;
  if (stopped_.load()) return fork_.stopped_error();
  bool repeats = false;
  {
    const std::lock_guard lock(hosted_mutex_);
    const auto first = std::ranges::find(hosted_, type.name, &EntityType::name);
    repeats = may_repeat && first != hosted_.end();
    if (!repeats) {
      hosted_.push_back(type);
    } else if (const std::string option(differing_option(*first, type)); !option.empty()) {
      return {Errc::config_mismatch, "type " + type.name +
                                         " is hosted by this node already, and differs in " +
                                         option + "; give the same options, or another name"};
    } else {
      type = *first;  // the first call may still be on its way, on another thread
    }
  }
  Errc outcome = Errc::ok;
  const std::string name = type.name;

  std::string differs;
  const auto host_on = [&](DataPlane& plane) {
    const Result<HostedType> asked = stopped() ? Status(Errc::stopped) : plane.settings_of(type);
    outcome = asked ? plane.host(std::move(type)) : asked.error().code();
    if (!asked) differs = asked.error().text();
    if (outcome == Errc::config_mismatch && asked)
      differs = plane.differs(*asked, "node '" + info_.name + "'");
  };
  const bool ran = link_->try_run(host_on);
  if (!ran && transport::Reactor::inside_pass())
    return {Errc::would_deadlock, "host() inside a callback of another node"};
  if (!ran) link_->run_and_wait(host_on);
  if (outcome == Errc::ok) return {};
  const std::lock_guard lock(hosted_mutex_);
  const bool already = outcome == Errc::invalid_argument && differs.empty();
  // A sole definition is this one, which a repeat or a rejoin has hosted meanwhile.
  if (already && (may_repeat || std::ranges::count(hosted_, name, &EntityType::name) == 1))
    return {};
  const auto refused = std::find_if(hosted_.rbegin(), hosted_.rend(),
                                    [&](const EntityType& hosted) { return hosted.name == name; });
  if (!repeats && refused != hosted_.rend()) hosted_.erase(std::next(refused).base());
  if (already) {
    return {outcome,
            "type " + name + " is hosted by this node already; ensure_hosted allows a repeat"};
  }
  if (outcome == Errc::exhausted)
    return {outcome, "with type " + name + " there would be more types or shards than allowed"};
  return {outcome, differs};
}

// --- Messenger ---

bool NodeCore::refuses_calls() const {
  const Senders senders = senders_.load();
  if (senders == Senders::all) return stopped_.load();
  // Handlers go on where nobody could take their shards.
  return stopped_.load() || senders == Senders::none || !inside_callback();
}

Status NodeCore::validate(const Outgoing& message) const {
  return transport::explain(transport::fault_of(message), message);
}

std::chrono::system_clock::time_point NodeCore::app_time() const {
  if (!options_.testing.enabled) return std::chrono::system_clock::now();
  return std::chrono::system_clock::time_point(milliseconds(test_.unix_ms.load()));
}

Status NodeCore::tell(const Outgoing& message) {
  const transport::Fault fault = transport::fault_of(message);
  if (fault != transport::Fault::none) return transport::explain(fault, message);
  if (refuses_calls()) return fork_.stopped_error();
  Errc outcome = Errc::ok;
  const auto tell = [&](DataPlane& plane) {
    outcome = plane.tell(message);
    if (outcome != Errc::ok) plane.parts().context.meters.refused_tells.add(outcome);
  };
  if (!link_->try_run(tell)) {
    ReplyCallback nobody;
    if (link_->leave_message(message, {}, nobody)) return {};
    const bool decided =
        options_.run_on_caller ? link_->insist(tell) : link_->leave_if_room(message);
    if (!decided) return {Errc::overloaded, kInboxFull};
  }
  if (outcome == Errc::ok) return {};
  return {outcome, std::string(core::reason_of(outcome, message.type))};
}

Status NodeCore::keep_tell(const Outgoing& message) {
  const auto keep = [&](DataPlane& plane) { (void)plane.take_tell(message); };
  return !refuses_calls() && link_->try_run(keep) ? Status() : tell(message);
}

void NodeCore::ask(const Outgoing& message, milliseconds timeout, ReplyCallback done) {
  const transport::Fault fault = transport::fault_of(message, timeout);
  if (fault != transport::Fault::none) {
    const Status why = transport::explain(fault, message, timeout);
    return done({why.code(), why.text(), {}});
  }
  if (refuses_calls()) return done(ReplyView::of(fork_.stopped_error()));
  if (message.stop != nullptr && message.stop->stop_possible()) {
    const auto plane = [this]() -> DataPlane& { return link_->plane(); };
    if (!transport::ask_cancellably(*link_, plane, message, timeout, done))
      done({Errc::overloaded, kInboxFull, {}});
    return;
  }
  const auto ask = [&](DataPlane& plane) { plane.ask(message, timeout, std::move(done)); };
  if (link_->try_run(ask)) return;
  if (!link_->leave_message(message, timeout, done)) done({Errc::overloaded, kInboxFull, {}});
}

Result<std::string> NodeCore::ask_and_wait(const Outgoing& message, milliseconds timeout) {
  if (inherited()) return fork_.stopped_error();
  if (transport::Reactor::inside_pass()) {
    return Status(Errc::would_deadlock,
                  "use the callback or awaitable form inside handlers and callbacks");
  }
  Outgoing chained = message;
  Result<std::string> headers = std::string();
  const HandlerEnvironment* const handler = HandlerScope::current();
  if (handler != nullptr && handler->caller != nullptr) {
    headers = handler->caller->prepare_ask(message.headers, timeout);
    if (!headers) return headers;
    chained.headers = *headers;
  }
  const HandlerThreads::Blocked blocked;
  return transport::wait_for_reply(
      *link_, [&](ReplyCallback done) { ask(chained, timeout, std::move(done)); });
}

Status NodeCore::answer(const ReplyAddress& to, const ReplyView& reply) {
  return answer_with(&DataPlane::answer, to, reply);
}

Status NodeCore::answer_by_right(const ReplyAddress& to, const ReplyView& reply) {
  return answer_with(&DataPlane::answer_by_right, to, reply);
}

Status NodeCore::answer_with(Answering how, const ReplyAddress& to, const ReplyView& reply) {
  if (stopped_.load()) return fork_.stopped_error();
  if (denies_delivery(reply.error)) {
    const std::string text = Status(reply.error, std::string(reply.text)).message();
    return answer_with(how, to, {Errc::handler_failed, text, {}});
  }
  // The cause of an error that a handler passes on describes another call.
  if (!reply.cause().empty()) return answer_with(how, to, {reply.error, reply.text, {}});
  if (link_->try_run([&](DataPlane& plane) { (plane.*how)(to, reply); })) return {};
  link_->run([how, to, error = reply.error, text = std::string(reply.text),
              payload = std::string(reply.payload)](DataPlane& plane) {
    (plane.*how)(to, {error, text, payload});
  });
  return {};
}

// --- life ---

Status NodeCore::flush(milliseconds timeout) {
  if (!may_block()) return {Errc::would_deadlock, "flush() inside a callback or handler"};
  if (stopped()) return fork_.stopped_error();
  const auto outcome = std::make_shared<std::promise<Status>>();
  std::future<Status> flushed = outcome->get_future();
  link_->run([outcome](DataPlane& plane) {
    if (plane.parts().storage == nullptr) return outcome->set_value({});
    plane.parts().storage->flush(
        [outcome](Status written) { outcome->set_value(std::move(written)); });
  });
  if (flushed.wait_for(std::min(timeout, kLongestDelay)) == std::future_status::ready)
    return flushed.get();
  return {Errc::timeout, "the remembered ids were not stored in time"};
}

Status NodeCore::reload_access() {
  if (!may_block()) return {Errc::would_deadlock, "reload_access() inside a callback or handler"};
  if (stopped()) return fork_.stopped_error();
  return access_.reload(*link_, [this] {
    control_->close_revoked();
    ports_.close_revoked();
  });
}

Status NodeCore::wait_ready(milliseconds timeout, std::uint32_t members) const {
  if (inherited()) return fork_.stopped_error();
  if (transport::Reactor::inside_pass()) {
    return {Errc::would_deadlock, "wait_ready() inside a callback or handler"};
  }
  Status refusal;
  const Status ready = readiness_.wait(timeout, members, [&] {
    std::string why;
    link_->run_and_wait([&](DataPlane& plane) {
      refusal = plane.inspect().late_refusal();
      if (refusal) why = plane.inspect().unsettled();
    });
    return why;
  });
  return refusal ? ready : refusal;
}

Status NodeCore::leave(milliseconds deadline) {
  if (inherited()) return fork_.stopped_error();
  if (inside_callback()) return {Errc::would_deadlock, "leave() inside a callback or handler"};
  if (!stopped()) return leave_by(leave_deadline(deadline));
  (void)halt();  // another thread may still be stopping it
  return {};
}

std::thread NodeCore::leave_async(milliseconds deadline, UniqueFunction<void(Status)> done) {
  auto run = [self = shared_from_this(), was_stopped = stopped(), until = leave_deadline(deadline),
              done = std::move(done)]() mutable {
    if (was_stopped) (void)self->halt();
    const Status left = was_stopped && !self->inherited() ? Status() : self->leave_by(until);
    if (!done) return;
    const std::string failure = failure_of([&] { done(left); });
    if (!failure.empty()) self->log_.write(LogLevel::error, "api.callback_threw", failure);
  };
  return transport::start_thread("sb-leave", std::move(run));
}

Status NodeCore::leave_by(Time deadline) {
  bool done = stopped();
  if (!done) {
    link_->slice_inbox();
    ports_.close_input(deadline);
  }
  while (!done && !stopped()) {
    link_->run_and_wait([&](DataPlane& plane) {
      if (stopped()) return;
      const GracefulStop::Progress progress = graceful_.step(plane, deadline, ports_.has_input());
      if (progress.leaves && std::exchange(needs_, progress.needs) != progress.needs)
        control_->leave(progress.needs);
      senders_ = progress.senders;
      done = progress.done;
    });
    if (!done) std::this_thread::sleep_for(GracefulStop::kStepInterval);
  }
  if (!stopped()) ports_.finish_output(deadline);
  return halt(&graceful_);
}

void NodeCore::stop() {
  if (inside_callback()) {
    if (stopped()) return;
    throw std::logic_error("Node::stop() would wait for the callback or handler that it is in");
  }
  (void)halt();
}

Status NodeCore::halt(const GracefulStop* leave) {
  if (inherited()) return fork_.stopped_error();
  const std::lock_guard lock(halting_);  // who comes second waits for the end, too
  // A graceful stop has waited for its store already.
  if (leave == nullptr && remembered_ != nullptr && control_ != nullptr)
    (void)flush(milliseconds(500));
  if (stopped_.exchange(true)) return halted_;
  readiness_.close();
  ports_.stop();
  if (control_ != nullptr) control_->stop();
  if (link_ != nullptr && control_ != nullptr) {
    link_->run_and_wait([&](DataPlane& plane) {
      if (leave != nullptr) halted_ = ports_.with_losses(leave->outcome(plane));
      plane.abandon(Errc::stopped, "the node stops");
    });
  }
  if (pool_ != nullptr) pool_->stop();
  blocking_.stop();
  if (link_ != nullptr) link_->stop();
  if (control_ != nullptr) control_->join();
  close_stores();
  return halted_;
}

}  // namespace shardbus::runtime
