#include "runtime/data/data_plane.hpp"

#include <algorithm>
#include <deque>
#include <utility>

#include "base/raised.hpp"
#include "runtime/data/enqueue_intake.hpp"
#include "runtime/subscriptions/subscriptions.hpp"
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
    : parts_{DataContext(std::move(config)), std::move(messenger), executor} {
  parts_.context.wire = &wire;
  parts_.context.listener = &listener;
  parts_.links.set_events(parts_.topology);
  parts_.entities.table.set_backends(parts_.local, parts_.remote);
  parts_.regions.set_sender(parts_.router);
  parts_.entities.admission.set_watches(parts_.watched);
  parts_.router.set_watches(
      [this](std::uint64_t slot, const wire::Message& ask) { parts_.watchers.on_ask(slot, ask); });
  parts_.router.set_queues(
      {std::bind_front(take_enqueue, std::ref(parts_)), [this] { parts_.queues.want(); }});
  if (!parts_.context.config.store.custom && !parts_.context.config.remember.custom) return;
  parts_.storage = std::make_unique<Storage>(*this);
  if (parts_.context.config.test == nullptr) return;
  tests_ = std::make_unique<TestControls>(parts_);
  parts_.router.set_test_controls(
      [this](std::uint64_t slot, const wire::Message& ask) { tests_->on_ask(ask, slot); });
}

void DataPlane::end() {
  if (ended_) return;
  if (held()) return parts_.context.rare.hit(Mark::pass_held);
  std::size_t budget = kPassBudget;
  parts_.front.withdrawals().flush();
  parts_.front.dispatch().resume();
  parts_.context.slice_end = parts_.context.recent() + kSlice;
  if (parts_.storage) parts_.storage->receive();
  if (has_release_work()) [[unlikely]]
    parts_.release_keeper.step();
  if (parts_.local.next_wake() <= parts_.context.now) parts_.local.wake_sleepers();
  if (parts_.entities.activations.timers().next_deadline() <= parts_.context.app_now())
    parts_.entities.fire_timers();
  if (parts_.regions.any_moving() || has_work()) run(budget);
  if (parts_.context.now >= next_tick_) {
    tick();
    run(budget);
  }
  if (repartitions()) [[unlikely]] {
    parts_.partition_owner.step();
    // A node that has left learns no new map, so its fences would miss a shard that is split off.
    if (!parts_.peer_closer.any_removed()) parts_.partition_routes.step();
    run(budget);
  }
  // As late as can be; what their callbacks do then may take its time.
  while (parts_.entities.outputs.check_lease()) {
    parts_.links.flush();
    parts_.sessions.flush();
    run(budget);
  }
  if (parts_.storage) {
    parts_.storage->send();
    if (tests_ && tests_->step()) budget = 0;  // so that the next pass follows at once
  }
  parts_.front.dispatch().review();
  parts_.peers.review();
  parts_.links.flush();
  parts_.sessions.flush();
  more_ = parts_.entities.replies.review() || budget == 0 ||
          parts_.entities.dispatcher.has_news() || parts_.watched.has_work() ||
          parts_.watchers.has_work();
}

void DataPlane::run(std::size_t& budget) {
  for (;;) {
    if (parts_.regions.any_moving()) parts_.regions.finish_moves();
    if (budget == 0 || !has_work()) return;
    parts_.front.withdrawals().flush();
    parts_.asks.run_deferred(budget);
    if (parts_.entities.calls.interrupted().any()) send_interrupted_tells();
    parts_.entities.scheduler.run(budget);
    if (parts_.watched.has_work() || parts_.watchers.has_work()) [[unlikely]] {
      parts_.watched.step();
      parts_.watchers.step();
      if (budget > 0) --budget;
    }
    for (const CallCycles::Tell& probe : std::exchange(parts_.entities.cycles.outbox(), {})) {
      // A probe takes no room in a mailbox, and may be what lets a full one go on.
      const Raised accepted(parts_.context.accepted);
      (void)tell({probe.type, probe.id, probe.method, probe.payload, probe.headers});
    }
  }
}

[[gnu::cold]] void DataPlane::send_interrupted_tells() {
  const std::vector<store::OutboxMessage> notices = parts_.entities.calls.interrupted().take();
  std::deque<Outgoing> to_route;
  // Backwards, each finds its place at the front of its mailbox.
  for (auto at = notices.rbegin(); at != notices.rend(); ++at) {
    if (parts_.abandoned || !parts_.regions.put_back(view_of(*at), at->sequence))
      to_route.push_front(view_of(*at));
  }
  for (const Outgoing& notice : to_route) (void)take_tell(notice);
}

void DataPlane::tick() {
  next_tick_ = parts_.context.now + kTick;
  // Before the asks' own timeouts: the runtime knows which of them never started.
  if (parts_.entities.table.next_sweep() <= parts_.context.now) parts_.entities.watchdog.sweep();
  parts_.entities.moves.tick();
  parts_.regions.tick_moves();
  if (!tests_) parts_.entities.activations.expire_idle();
  parts_.entities.eviction.tick();
  has_singletons_ = !parts_.left && !parts_.abandoned && parts_.regions.keep_singletons_alive();
  if (parts_.storage && next_claim_ <= parts_.context.now) {
    const std::uint32_t shards =
        parts_.left || parts_.abandoned ? 0 : parts_.regions.claim_stored_shards();
    next_claim_ = parts_.context.now + std::max(kSingletonCheck, shards * kClaimPause);
  }
  if (!parts_.left && !parts_.abandoned) {
    parts_.queues.tick();
    parts_.backfill.tick();
  }
  parts_.remote.tick();
  parts_.waits.tick();
  parts_.watched.tick();
  parts_.watchers.tick();
  parts_.asks.tick();
  parts_.peer_closer.tick();
  parts_.session_closer.tick();
  parts_.router.tick();
  parts_.links.tick();
  parts_.front.tick();
}

Time DataPlane::next_deadline() {
  if (held()) return parts_.context.now + kHeldLook;
  if (more_) return parts_.context.now;
  const Time next = std::min(
      {parts_.asks.next_deadline(), parts_.router.next_deadline(),
       parts_.peer_closer.next_deadline(), parts_.session_closer.next_deadline(),
       parts_.entities.table.next_sweep(), parts_.entities.moves.next_deadline(),
       parts_.regions.next_deadline(), tests_ ? kNever : parts_.entities.activations.next_idle(),
       parts_.remote.next_deadline(), parts_.links.next_deadline(), parts_.front.next_deadline(),
       parts_.peers.next_deadline(), parts_.watched.next_deadline(),
       parts_.watchers.next_deadline(), repartitions() ? parts_.context.now : kNever,
       parts_.abandoned ? kNever : parts_.release_keeper.next_deadline(),
       has_singletons_ ? parts_.context.now + kSingletonCheck : kNever});
  Time stored = kNever;
  if (parts_.storage) {
    const Time backfill = parts_.left ? kNever : parts_.backfill.next_deadline();
    stored = std::min(parts_.storage->next_deadline(),
                      std::max(std::min(next_claim_, backfill), next_tick_));
  }
  return std::min(
      {std::max(next, next_tick_), stored, parts_.local.next_wake(), parts_.sessions.next_send(),
       parts_.front.dispatch().next_deadline(),
       parts_.context.real_deadline(parts_.entities.activations.timers().next_deadline())});
}

Errc DataPlane::host(EntityType type) {
  const Result<HostedType> settings = settings_of(type);
  if (!settings) return settings.error().code();
  const Type* const known = parts_.router.add_type(type.name, type.options.shard_count);
  if (known == nullptr) return Errc::exhausted;
  const Errc outcome = parts_.catalog.host(*known->info, *settings, behaviour_of(type));
  has_singletons_ = has_singletons_ || !type.options.lifecycle.singletons.empty();
  if (outcome == Errc::ok && known->info->local)
    parts_.entities.host(*known->info, std::move(type));
  return outcome;
}

void DataPlane::end_entities() {
  parts_.abandoned = true;
  parts_.partition_owner.abandon();
  if (!std::exchange(ended_, true)) parts_.entities.shut_down();
}

Errc DataPlane::tell(const Outgoing& out) {
  if (parts_.abandoned) return Errc::stopped;
  wire::Message message = wire::message_of(out, wire::Kind::tell, flags_of(out));
  if (parts_.gauge.any() && !parts_.context.accepted) return tell_under_pressure(message);
  return parts_.router.submit_tell(message);
}

// The queues of this node refuse a tell by themselves, but know nothing of other nodes' queues or
// of the room that is left for entities.
[[gnu::noinline]] Errc DataPlane::tell_under_pressure(wire::Message& message) {
  const bool from_entity = (message.flags & wire::kFlagFromEntity) != 0;
  const Pressure limit = from_entity ? Pressure::overflow : Pressure::full;
  if (parts_.gauge.on_the_way(message.type, message.id) >= limit) return Errc::overloaded;
  const Errc outcome = parts_.router.submit_tell(message);
  if (outcome != Errc::overloaded || !from_entity ||
      parts_.gauge.read(message.type, message.id, PressureGauge::Source::here) >= limit) {
    return outcome;
  }
  const Raised accepted(parts_.context.accepted);
  return parts_.router.submit_tell(message);
}

bool DataPlane::take_tell(const Outgoing& message) {
  Errc outcome = tell(message);
  const bool room = outcome != Errc::overloaded;
  if (!room) {
    const Raised accepted(parts_.context.accepted);
    outcome = tell(message);
  }
  if (outcome != Errc::ok) parts_.context.drop_tell(TellName::of(message), outcome, message.type);
  return room;
}

std::uint64_t DataPlane::ask(const Outgoing& out, milliseconds timeout, ReplyCallback&& done) {
  if (parts_.abandoned) {
    refuse_late(done);
    return 0;
  }
  wire::Message message = wire::message_of(out, wire::Kind::ask, flags_of(out),
                                           static_cast<std::uint32_t>(timeout.count()));
  return parts_.router.submit_ask(message, parts_.context.recent() + timeout, std::move(done));
}

void DataPlane::ask_until(const Outgoing& out, Time deadline, ReplyCallback&& done) {
  const auto left = std::chrono::ceil<milliseconds>(deadline - parts_.context.recent());
  if (left.count() >= 0 || parts_.abandoned) {
    return (void)ask(out, std::clamp(left, milliseconds(1), milliseconds(wire::kTimeLeftMsMax)),
                     std::move(done));
  }
  const std::uint64_t slot = parts_.asks.open_for(std::move(done), parts_.context.now, false);
  if (slot != 0) parts_.asks.refuse(parts_.context.self(), slot, Errc::expired, {});
}

// In a slot nothing would end it any more.
void DataPlane::refuse_late(ReplyCallback& done) {
  try {
    const detail::OwnPackBuffer own;
    done({Errc::stopped, "the node stopped", {}});
  } catch (...) {
    parts_.context.listener->log(LogLevel::error, "api.callback_threw", "on a node that stops");
  }
}

void DataPlane::abandon(Errc code, std::string_view text) {
  parts_.entities.outputs.check_lease();
  parts_.abandoned = true;
  parts_.partition_owner.abandon();
  if (parts_.storage) parts_.storage->abandon(text);
  send_interrupted_tells();  // which counts them as dropped
  parts_.front.dispatch().abandon();
  parts_.watched.close();
  parts_.watchers.close();
  if (code == Errc::stopped) parts_.hostless.abandon();  // otherwise a successor takes them
  parts_.held.drop_held_tells(code);
  parts_.asks.abandon(code, text);
}

void DataPlane::retire(std::string_view why) {
  parts_.context.strict_right->set(Time{});  // also for handlers that the pool still has
  parts_.abandoned = true;
  parts_.entities.moves.drop_all(why);  // first: what has not begun has not happened
  {
    // Without its peers, routes and regions release what waited for a fence. It must not run here.
    const Raised queue_only(parts_.context.in_user_code);
    for (const NodeInfo& node : parts_.links.nodes()) parts_.topology.on_gone(node.key, why);
    parts_.entities.moves.drop_all(why);
  }
  abandon(Errc::not_ready, why);
  // Their next frame would tell them, too; a worker that has work sends none for a while.
  parts_.front.end_sessions(why);
}

void DataPlane::count_on(const DataPlane& former) {
  parts_.born = former.parts_.born;
  for (std::size_t i = 0; i < parts_.context.counts.size(); ++i) {
    parts_.context.counts[i] += former.parts_.context.counts[i];
  }
  parts_.shards.count_on(former.parts_.shards);
  parts_.entities.faults.count_on(former.parts_.entities.faults);
  parts_.entities.calls.count_on(former.parts_.entities.calls);
  parts_.hostless.succeed(former.parts_.hostless);
  parts_.release_keeper.succeed(former.parts_.release_keeper);
  const Storage* const storage = former.parts_.storage.get();
  if (storage != nullptr && storage->subscriptions() != nullptr)
    parts_.storage->subscriptions()->succeed(*storage->subscriptions());
}

}  // namespace shardbus::runtime
