// The data plane of one node: sessions, links, routing, shards and entities as one object.
//
// Pure of threads, clocks and sockets: frames come in with the time of the pass, frames go out
// through WirePort. The real node calls it under the link's lock, the simulator from its event
// queue. A pass is `begin(now)`, any number of events, `end()`.
#pragma once

#include "runtime/data/cluster_commands.hpp"
#include "runtime/data/data_inspector.hpp"
#include "runtime/data/test_controls.hpp"

namespace shardbus::runtime {

class DataPlane {
 public:
  DataPlane(DataConfig config, WirePort& wire, DataListener& listener,
            std::weak_ptr<NodeMessenger> messenger, Executor* executor);
  ~DataPlane() { end_entities(); }
  DataPlane(const DataPlane&) = delete;
  DataPlane& operator=(const DataPlane&) = delete;

  void begin(Time now) {
    parts_.context.now = now;
    parts_.context.slice_end = kNever;
    parts_.context.held = !parts_.context.listener->awake(now);
    parts_.context.memory_full = parts_.context.config.memory_full->load(std::memory_order_relaxed);
    if (parts_.born == Time{}) parts_.born = now;
  }
  // Before each frame of a pass, and before what has waited is run: the process may have stood
  // still since the pass began.
  // `arrived`: when the frame came, if that is known to be earlier.
  void look(Time now, Time arrived = kNever) {
    parts_.context.frame_age = std::chrono::floor<milliseconds>(now - std::min(now, arrived));
    parts_.context.now = now;
    parts_.context.slice_end = std::min(parts_.context.slice_end, now + kSlice);
    parts_.context.held = parts_.context.held || !parts_.context.listener->awake(now);
  }
  // Nothing may be handled in this pass, and so nothing should be read; what the process itself
  // sends, and what the control loop says, is noted down.
  [[nodiscard]] bool held() const { return parts_.context.held; }
  // Runs what became ready, sees to deadlines, and flushes every batch.
  void end();
  // Call `begin`/`end` again by then even if nothing comes in.
  [[nodiscard]] Time next_deadline();
  // The last pass used up its budget, and left the rest of its work to the next one.
  [[nodiscard]] bool out_of_budget() const { return more_; }

  // --- calls of this process; a pass must be open ---
  Errc tell(const Outgoing& message);
  // Of a caller that has gone on: full queues take it all the same, and what else is wrong with it
  // is counted and logged. False: one was full.
  bool take_tell(const Outgoing& message);
  // True while any queue is under pressure, so that a tell may be refused.
  [[nodiscard]] bool full() const { return parts_.gauge.any(); }
  // Whether the queues on this tell's way have room. Needs no pass.
  [[nodiscard]] bool has_room(const Outgoing& tell) {
    return parts_.gauge.read(tell.type, tell.id, PressureGauge::Source::here) <
           (tell.from_entity ? Pressure::overflow : Pressure::full);
  }
  // Returns its slot, for `cancel`.
  std::uint64_t ask(const Outgoing& message, milliseconds timeout, ReplyCallback&& done);
  void cancel(std::uint64_t slot, std::string_view type, std::string_view id) {
    parts_.front.withdrawals().cancel(slot, type, id);
  }
  void ask_until(const Outgoing& message, Time deadline, ReplyCallback&& done);
  void answer(const ReplyAddress& to, const ReplyView& reply) { parts_.asks.answer(to, reply); }
  // Of an entity of a strict type: see NodeMessenger.
  void answer_by_right(const ReplyAddress& to, const ReplyView& reply) {
    parts_.entities.outputs.after_lease_check(to, reply);
  }
  Errc host(EntityType type);
  // Errors: invalid_argument (it needs a store that this node lacks).
  [[nodiscard]] Result<HostedType> settings_of(const EntityType& type) const {
    const Behaviour behaviour = behaviour_of(type);
    if (Status release = parts_.catalog.check_release(type.name, behaviour); !release)
      return release;
    return parts_.catalog.with_storage(hosted_type(type, parts_.context.config.partitioners),
                                       behaviour);
  }
  // Why `host` says config_mismatch.
  [[nodiscard]] std::string differs(const HostedType& type, const std::string& who) const {
    return parts_.catalog.differs(type, who);
  }
  // Ends every pending ask, in `code` what was not sent, all else in unknown_outcome; refuses all
  // later calls with `stopped`.
  void abandon(Errc code, std::string_view text);
  // Another plane takes over: no further message of this one is handled. Handlers that run in the
  // executor finish in it. Asks that were not sent end in not_ready: asked again, the next one
  // takes them.
  void retire(std::string_view why);
  // This plane counts on from a former one of the same process, after that one's retirement.
  void count_on(const DataPlane& former);
  // Destroys the entities; the last thing before the plane itself goes.
  void end_entities();
  [[nodiscard]] const DataConfig& config() const { return parts_.context.config; }
  [[nodiscard]] FrontDoor& front() { return parts_.front; }
  [[nodiscard]] PeerDoor& peers() { return parts_.peers; }
  [[nodiscard]] Links& links() { return parts_.links; }
  [[nodiscard]] ClusterCommands cluster() { return ClusterCommands(parts_); }
  [[nodiscard]] DataInspector inspect() { return DataInspector(parts_); }
  // For the stages of a shutdown, administrative asks and tests.
  [[nodiscard]] DataParts& parts() { return parts_; }

 private:
  // For the handlers that input runs at once, and again for those that were queued.
  static constexpr Duration kSlice = milliseconds(20);

  [[nodiscard]] bool has_work() {
    return parts_.asks.has_deferred() || parts_.front.withdrawals().any() ||
           !parts_.entities.table.ready().empty() || parts_.entities.dispatcher.has_news() ||
           !parts_.entities.cycles.outbox().empty() || parts_.entities.calls.interrupted().any() ||
           parts_.watched.has_work() || parts_.watchers.has_work();
  }
  [[nodiscard]] bool has_release_work() const {
    return parts_.release_keeper.next_deadline() <= parts_.context.now && !parts_.abandoned;
  }
  Errc tell_under_pressure(wire::Message& message);
  void send_interrupted_tells();
  void run(std::size_t& budget);
  void tick();
  [[nodiscard]] bool repartitions() const {
    return parts_.partition_owner.busy() || parts_.partition_routes.busy();
  }
  void refuse_late(ReplyCallback& done);

  DataParts parts_;
  std::unique_ptr<TestControls> tests_;  // null unless the node was started for testing
  Time next_claim_{};
  bool has_singletons_ = false;
  bool ended_ = false;
  Time next_tick_{};
  bool more_ = false;  // the budget of the pass ended before the work
};

}  // namespace shardbus::runtime
