#include "runtime/data/data_plane.hpp"

#include <algorithm>
#include <utility>

#include "base/raised.hpp"
#include "runtime/data/gauges.hpp"
#include "shardbus/codec.hpp"
#include "wire/outgoing.hpp"

namespace shardbus::runtime {
namespace {

constexpr Duration kTick = std::chrono::milliseconds(5);
constexpr Duration kHeldLook = std::chrono::milliseconds(1);
// Messages and callbacks that a pass may add to itself: entities and callbacks of this process that
// answer each other without end leave room for the network and for timers.
constexpr std::size_t kPassBudget = 4096;
constexpr Duration kSingletonCheck = std::chrono::milliseconds(50);

// For each shard, so that looking at all of them stays cheap. A message claims its shard at once.
constexpr Duration kClaimPause = std::chrono::microseconds(20);

std::uint32_t flags_of(const Outgoing& message) {
  return message.from_entity ? wire::kFlagFromEntity : 0;
}

}  // namespace

DataPlane::DataPlane(DataConfig config, WirePort& wire, DataListener& listener,
                     std::weak_ptr<NodeMessenger> messenger, Executor* executor)
    : context_(std::move(config)),
      catalog_(context_),
      links_(context_),
      sessions_(context_),
      asks_(context_, links_, sessions_),
      entities_(context_, asks_, messenger, executor != nullptr),
      local_(context_, entities_, executor),
      remote_(context_, catalog_, sessions_, entities_),
      shards_(context_, catalog_, links_),
      held_(context_, shards_, asks_),
      regions_(context_, links_, asks_, shards_, entities_),
      gauge_(context_, links_, shards_, held_, entities_),
      router_(context_, routing()),
      partition_routes_(context_, routing(), router_),
      partition_owner_(context_, routing(), entities_, partition_routes_, messenger),
      topology_(context_, catalog_, routing(), router_, partition_owner_,
                [this](NodeKey node) { peers_.close(node); }),
      front_(context_, catalog_, routing(), router_, remote_),
      peers_(context_, routing(), router_, topology_),
      partition_commands_(
          context_, {shards_, router_, partition_routes_, partition_owner_, remote_.workers()}) {
  context_.wire = &wire;
  context_.listener = &listener;
  links_.set_events(topology_);
  entities_.table.set_backends(local_, remote_);
  regions_.set_sender(router_);
  if (!context_.config.store.custom && !context_.config.remember.custom) return;
  storage_ = std::make_unique<Storage>(Storage::Surroundings{
      entities_, catalog_, links_, std::move(messenger),
      [this](const Outgoing& message) { return tell(message); },
      [this](const Outgoing& message, milliseconds timeout, ReplyCallback done) {
        ask(message, timeout, std::move(done));
      }});
}

void DataPlane::end() {
  if (ended_) return;
  if (held()) return context_.rare.hit(Mark::pass_held);
  std::size_t budget = kPassBudget;
  front_.withdrawals().flush();
  front_.dispatch().resume();
  context_.slice_end = context_.recent() + kSlice;
  if (storage_) storage_->receive();
  if (local_.next_wake() <= context_.now) local_.wake_sleepers();
  if (entities_.activations.timers().next_deadline() <= context_.now) entities_.fire_timers();
  run(budget);
  if (context_.now >= next_tick_) {
    tick();
    run(budget);
  }
  if (repartitions()) [[unlikely]] {
    partition_owner_.step();
    partition_routes_.step();
    run(budget);
  }
  // As late as can be; what their callbacks do then may take its time.
  while (entities_.outputs.check_lease()) {
    links_.flush();
    sessions_.flush();
    run(budget);
  }
  if (storage_) storage_->send();
  front_.dispatch().review();
  peers_.review();
  links_.flush();
  sessions_.flush();
  more_ = budget == 0;
}

void DataPlane::run(std::size_t& budget) {
  for (;;) {
    if (regions_.any_moving()) regions_.finish_moves();
    if (budget == 0 || !has_work()) return;
    front_.withdrawals().flush();
    asks_.run_deferred(budget);
    entities_.scheduler.run(budget);
    for (const CallCycles::Tell& probe : std::exchange(entities_.cycles.outbox(), {})) {
      // A probe takes no room in a mailbox, and may be what lets a full one go on.
      const Raised accepted(context_.accepted);
      (void)tell({probe.type, probe.id, probe.method, probe.payload, probe.headers});
    }
  }
}

void DataPlane::tick() {
  next_tick_ = context_.now + kTick;
  // Before the asks' own timeouts: the runtime knows which of them never started.
  if (entities_.table.next_sweep() <= context_.now) entities_.watchdog.sweep();
  entities_.moves.tick();
  regions_.tick_moves();
  entities_.activations.expire_idle();
  has_singletons_ = !left_ && !abandoned_ && regions_.keep_singletons_alive();
  if (storage_ && next_claim_ <= context_.now) {
    const std::uint32_t shards = left_ || abandoned_ ? 0 : regions_.claim_stored_shards();
    next_claim_ = context_.now + std::max(kSingletonCheck, shards * kClaimPause);
  }
  remote_.tick();
  asks_.tick();
  topology_.part_from_departed();
  router_.tick();
  links_.tick();
  front_.tick();
}

Time DataPlane::next_deadline() {
  if (held()) return context_.now + kHeldLook;
  if (more_) return context_.now;
  const Time next = std::min(
      {asks_.next_deadline(), router_.next_deadline(), topology_.next_deadline(),
       entities_.table.next_sweep(), entities_.moves.next_deadline(), regions_.next_deadline(),
       entities_.activations.next_idle(), remote_.next_deadline(), links_.next_deadline(),
       front_.next_deadline(), peers_.next_deadline(), repartitions() ? context_.now : kNever,
       has_singletons_ ? context_.now + kSingletonCheck : kNever});
  const Time stored =
      storage_ ? std::min(storage_->next_deadline(), std::max(next_claim_, next_tick_)) : kNever;
  return std::min({std::max(next, next_tick_), stored, local_.next_wake(), sessions_.next_send(),
                   front_.dispatch().next_deadline(),
                   entities_.activations.timers().next_deadline()});
}

Errc DataPlane::host(EntityType type) {
  const Result<HostedType> settings = settings_of(type);
  if (!settings) return settings.error().code();
  const Type* const known = router_.add_type(type.name, type.options.shard_count);
  if (known == nullptr) return Errc::exhausted;
  const Errc outcome = catalog_.host(*known->info, *settings);
  has_singletons_ = has_singletons_ || !type.options.lifecycle.singletons.empty();
  if (outcome == Errc::ok && known->info->local) entities_.host(*known->info, std::move(type));
  return outcome;
}

// They attached before the cluster's settings were known here; their next HELLO is told why not.
void DataPlane::dismiss_workers(const TypeInfo& type, const std::string& why) {
  for (const Worker* worker : remote_.workers().hosts_of(type))
    front_.dismiss(worker->session, why);
}

void DataPlane::set_known_types(std::vector<HostedType> types) {
  for (const auto& [type, why] : catalog_.set_known_types(std::move(types)))
    dismiss_workers(*type, why);
}

void DataPlane::on_table(const AllocationTable& table) {
  for (const TypeTable& rows : table.types) {
    const TypeInfo* const type = catalog_.find(rows.name);
    if (type == nullptr || type->shard_count == rows.shard_count) continue;
    dismiss_workers(*type, "the cluster has " + std::to_string(rows.shard_count) + " shards of '" +
                               rows.name + "'");
  }
  topology_.on_table(table);
  for (const Type& type : shards_.types()) partition_commands_.dismiss_old_workers(*type.info);
}

void DataPlane::on_region_command(NodeKey from, const ControlMessage& command) {
  if (const auto* partition = std::get_if<PartitionCommand>(&command)) {
    if (!abandoned_) partition_commands_.on_command(*partition);
    return;
  }
  const auto* request = std::get_if<ReportRequest>(&command);
  if (request == nullptr || partition_owner_.settle_for(request->term))
    regions_.on_region_command(from, command);
}

void DataPlane::send_workers_away(const std::vector<std::string>& types) {
  for (const std::string& name : types) {
    const TypeInfo* const type = catalog_.find(name);
    if (type == nullptr) continue;
    for (Worker* const worker : remote_.workers().hosts_of(*type))
      remote_.workers().retire(*worker);
  }
}

void DataPlane::name_stranded() {
  for (const EntityShard* const shard : entities_.table.shards()) {
    if (shard->mode != EntityShard::Mode::arriving) entities_.faults.strand(*shard);
  }
}

std::vector<ShardLoad> DataPlane::loads(const std::string& type) {
  const Raised queue_only(context_.in_user_code);
  return shard_loads(entities_.table, type);
}

void DataPlane::end_entities() {
  abandoned_ = true;
  partition_owner_.abandon();
  if (!std::exchange(ended_, true)) entities_.shut_down();
}

Errc DataPlane::tell(const Outgoing& out) {
  if (abandoned_) return Errc::stopped;
  wire::Message message = wire::message_of(out, wire::Kind::tell, flags_of(out));
  if (gauge_.any() && !context_.accepted) return tell_under_pressure(message);
  return router_.submit_tell(message);
}

// The queues of this node refuse a tell by themselves, but know nothing of other nodes' queues or
// of the room that is left for entities.
[[gnu::noinline]] Errc DataPlane::tell_under_pressure(wire::Message& message) {
  const bool from_entity = (message.flags & wire::kFlagFromEntity) != 0;
  const Pressure limit = from_entity ? Pressure::overflow : Pressure::full;
  if (gauge_.on_the_way(message.type, message.id) >= limit) return Errc::overloaded;
  const Errc outcome = router_.submit_tell(message);
  if (outcome != Errc::overloaded || !from_entity ||
      gauge_.read(message.type, message.id, PressureGauge::Source::here) >= limit) {
    return outcome;
  }
  const Raised accepted(context_.accepted);
  return router_.submit_tell(message);
}

bool DataPlane::take_tell(const Outgoing& message) {
  Errc outcome = tell(message);
  const bool room = outcome != Errc::overloaded;
  if (!room) {
    const Raised accepted(context_.accepted);
    outcome = tell(message);
  }
  if (outcome != Errc::ok) asks_.refuse(kNoNode, 0, outcome, message.type);
  return room;
}

std::uint64_t DataPlane::ask(const Outgoing& out, milliseconds timeout, ReplyCallback&& done) {
  if (abandoned_) {
    refuse_late(done);
    return 0;
  }
  wire::Message message = wire::message_of(out, wire::Kind::ask, flags_of(out),
                                           static_cast<std::uint32_t>(timeout.count()));
  return router_.submit_ask(message, context_.recent() + timeout, std::move(done));
}

void DataPlane::ask_until(const Outgoing& out, Time deadline, ReplyCallback&& done) {
  const auto left = std::chrono::ceil<milliseconds>(deadline - context_.recent());
  if (left.count() >= 0 || abandoned_) {
    return (void)ask(out, std::clamp(left, milliseconds(1), milliseconds(wire::kTimeLeftMsMax)),
                     std::move(done));
  }
  const std::uint64_t slot = asks_.open_for(std::move(done), context_.now, false);
  if (slot != 0) asks_.refuse(context_.self(), slot, Errc::expired, {});
}

// In a slot nothing would end it any more.
void DataPlane::refuse_late(ReplyCallback& done) {
  try {
    const detail::OwnPackBuffer own;
    done({Errc::stopped, "the node stopped", {}});
  } catch (...) {
    context_.listener->log(LogLevel::error, "api.callback_threw", "on a node that stops");
  }
}

void DataPlane::abandon(Errc code, std::string_view text) {
  entities_.outputs.check_lease();
  abandoned_ = true;
  partition_owner_.abandon();
  if (storage_) storage_->abandon(text);
  front_.dispatch().abandon();
  held_.drop_held_tells(code);
  asks_.abandon(code, text);
}

void DataPlane::set_strict_until(Time until) {
  context_.strict_right->set(until);
  entities_.table.unpause(Pause::no_lease);
}

void DataPlane::retire(std::string_view why) {
  context_.strict_right->set(Time{});  // also for handlers that the pool still has
  abandoned_ = true;
  entities_.moves.drop_all(why);  // first: what has not begun has not happened
  {
    // Without its peers, routes and regions release what waited for a fence. It must not run here.
    const Raised queue_only(context_.in_user_code);
    for (const NodeInfo& node : links_.nodes()) topology_.on_gone(node.key, why);
    entities_.moves.drop_all(why);
  }
  abandon(Errc::not_ready, why);
  // Their next frame would tell them, too; a worker that has work sends none for a while.
  front_.end_sessions(why);
}

void DataPlane::count_on(const DataPlane& former) {
  born_ = former.born_;
  for (std::size_t i = 0; i < context_.counts.size(); ++i) {
    context_.counts[i] += former.context_.counts[i];
  }
  shards_.count_on(former.shards_);
  entities_.faults.count_on(former.entities_.faults);
}

Marks DataPlane::marks() const {
  Marks all = context_.rare;
  for (const Type& type : shards_.types()) {
    for (std::uint32_t i = 0; i < type.slots(); ++i) {
      all.add(type.shards[i].region.marks());
      all.add(type.shards[i].route.marks());
    }
  }
  return all;
}

void DataPlane::add_entity_counters(DataStatus& status) {
  std::uint64_t waiting = 0;
  std::uint64_t unleased = 0;
  for (const TypeStats& stats : type_stats()) {
    const TypeInfo& type = *catalog_.find(stats.type);
    if (type.local) status.entities += stats.active;
    if (type.placement.persistence != Persistence::none) continue;  // has its own gauges
    const bool paused = type.placement.strict && !context_.strict_right->holds();
    if (paused) unleased += stats.queued;
    if (!paused && type.local && !entities_.table.pooled()) waiting += stats.queued;
  }
  const Backlog& local = entities_.table.local_backlog();
  const Backlog& remote = entities_.table.remote_backlog();
  const QueueSize most = context_.tell_limit();
  Gauges gauges{status.counters};
  gauges.add("local_waiting", waiting, local.message_limit, most.messages);
  gauges.add("strict_waiting", unleased, local.message_limit, most.messages);
  gauges.add("local_waiting_bytes", local.bytes, local.byte_limit, most.bytes);
  gauges.add("worker_waiting_bytes", remote.bytes, remote.byte_limit, most.bytes);
  gauges.add("timer_bytes", entities_.activations.timers().bytes(), Activations::kTimerBytesMax);
  std::uint64_t& operations = status.counters["operations_remembered"];
  for (const EntityKind& kind : entities_.table.kinds()) operations += kind.history->size();
}

DataStatus DataPlane::status() {
  DataStatus status;
  status.shards_owned = shards_.owned();
  status.sessions = front_.size();
  status.pending_asks = asks_.slots().size();
  status.unsettled = shards_.unsettled();
  for (std::size_t i = 0; i < kCountNames.size(); ++i) {
    status.counters[std::string(kCountNames[i])] = context_.counts[i];
  }
  shards_.add_counters(status.counters);
  const DataConfig& config = context_.config;
  config.add_counters(status.counters);
  const QueueSize most = context_.tell_limit();
  Gauges gauges{status.counters};
  gauges.add("held_messages", held_.size(), config.buffered_messages, most.messages);
  gauges.add("held_bytes", held_.bytes(), config.buffered_bytes, most.bytes);
  gauges.add("parked_bytes", context_.parked_bytes, config.buffered_bytes, most.bytes);
  add_entity_counters(status);
  if (storage_) storage_->add_counters(status.counters);
  status.counters["pending_asks"] = asks_.slots().size();
  status.counters["pending_asks_limit"] = config.pending_asks;
  status.counters["link_waiting"] = links_.waiting();
  const std::uint64_t on_links = std::uint64_t{config.peer_credit} * links_.size();
  status.counters["link_waiting_limit"] = 2 * on_links;
  status.counters["link_waiting_accepted"] = links_.waiting_accepted();
  status.counters["link_waiting_accepted_limit"] = most.messages * links_.size();
  status.counters["link_waiting_streams"] = links_.waiting_streams();
  status.counters["early_replies"] = asks_.early_replies();
  status.counters["early_replies_limit"] = EarlyReplies::kNumberMax;
  gauges.add("link_stream_bytes", links_.stream_bytes(), config.buffered_bytes * links_.size(),
             most.bytes * links_.size());
  status.counters["sessions"] = front_.size();
  status.counters["sessions_limit"] = config.sessions;
  status.counters["peer_sessions"] = peers_.size();
  status.counters["peer_sessions_limit"] = PeerDoor::kSessionsMax;
  return status;
}

}  // namespace shardbus::runtime
