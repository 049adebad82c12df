// The data plane of one node: sessions, links, routing, shards and entities as one object.
//
// Pure of threads, clocks and sockets: frames come in with the time of the pass, frames go out
// through WirePort. The real node calls it under the link's lock, the simulator from its event
// queue. A pass is `begin(now)`, any number of events, `end()`.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/backends/local_backend.hpp"
#include "runtime/data/front_door.hpp"
#include "runtime/data/partition_commands.hpp"
#include "runtime/data/peer_door.hpp"
#include "runtime/data/storage.hpp"
#include "runtime/entity/inspection.hpp"

namespace shardbus::runtime {

// Figures for operators, taken at one instant.
struct DataStatus {
  std::uint64_t shards_owned = 0;
  std::uint64_t entities = 0;
  std::uint64_t sessions = 0;
  std::uint64_t pending_asks = 0;
  std::string unsettled;                          // why some shard cannot be reached at once
  std::map<std::string, std::uint64_t> counters;  // totals, then gauges with their limits
};

class DataPlane {
 public:
  DataPlane(DataConfig config, WirePort& wire, DataListener& listener,
            std::weak_ptr<NodeMessenger> messenger, Executor* executor);
  ~DataPlane() { end_entities(); }
  DataPlane(const DataPlane&) = delete;
  DataPlane& operator=(const DataPlane&) = delete;

  void begin(Time now) {
    context_.now = now;
    context_.slice_end = kNever;
    context_.held = !context_.listener->awake(now);
    context_.memory_full = context_.config.memory_full->load(std::memory_order_relaxed);
    if (born_ == Time{}) born_ = now;
  }
  // Before each frame of a pass, and before what has waited is run: the process may have stood
  // still since the pass began.
  // `arrived`: when the frame came, if that is known to be earlier.
  void look(Time now, Time arrived = kNever) {
    context_.frame_age = std::chrono::floor<milliseconds>(now - std::min(now, arrived));
    context_.now = now;
    context_.slice_end = std::min(context_.slice_end, now + kSlice);
    context_.held = context_.held || !context_.listener->awake(now);
  }
  // Nothing may be handled in this pass, and so nothing should be read; what the process itself
  // sends, and what the control loop says, is noted down.
  [[nodiscard]] bool held() const { return context_.held; }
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
  [[nodiscard]] bool full() const { return gauge_.any(); }
  // Whether the queues on this tell's way have room. Needs no pass.
  [[nodiscard]] bool has_room(const Outgoing& tell) {
    return gauge_.read(tell.type, tell.id, PressureGauge::Source::here) <
           (tell.from_entity ? Pressure::overflow : Pressure::full);
  }
  // Returns its slot, for `cancel`.
  std::uint64_t ask(const Outgoing& message, milliseconds timeout, ReplyCallback&& done);
  void cancel(std::uint64_t slot, std::string_view type, std::string_view id) {
    front_.withdrawals().cancel(slot, type, id);
  }
  void ask_until(const Outgoing& message, Time deadline, ReplyCallback&& done);
  void answer(const ReplyAddress& to, const ReplyView& reply) { asks_.answer(to, reply); }
  // Of an entity of a strict type: see NodeMessenger.
  void answer_by_right(const ReplyAddress& to, const ReplyView& reply) {
    entities_.outputs.after_lease_check(to, reply);
  }
  Errc host(EntityType type);
  // Errors: invalid_argument (it needs a store that this node lacks).
  [[nodiscard]] Result<HostedType> settings_of(const EntityType& type) const {
    return catalog_.with_storage(hosted_type(type, context_.config.partitioners),
                                 behaviour_of(type));
  }
  // Why `host` says config_mismatch.
  [[nodiscard]] std::string differs(const HostedType& type, const std::string& who) const {
    return catalog_.differs(type, who);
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
  // Whether nobody relies on this node as a way any more, and what was sent from here is on its
  // own.
  [[nodiscard]] bool parted() const {
    return peers_.parted() && front_.parted() && held_.size() == 0 &&
           !entities_.moves.any_draining() && (!storage_ || storage_->closed());
  }
  // Destroys the entities; the last thing before the plane itself goes.
  void end_entities();
  // Not const: it asks entities for their state.
  [[nodiscard]] std::vector<ShardLoad> loads(const std::string& type);
  [[nodiscard]] std::vector<TypeStats> type_stats() { return stats_by_type(entities_.table); }
  [[nodiscard]] std::vector<std::string> entity_ids(std::string_view type,
                                                    std::optional<std::string_view> after,
                                                    std::size_t limit) {
    return active_ids(entities_.table, type, after, limit);
  }
  [[nodiscard]] EntityActivity activity(const TypeInfo& type, std::string_view id) {
    return activity_of(entities_.table, type, id);
  }
  [[nodiscard]] RecentTraffic recent_traffic(std::size_t keys) {
    return entities_.traffic.recent(keys);
  }
  [[nodiscard]] NodeMeters& meters() { return context_.meters; }
  // Until then, activations and deactivations are logged at debug level.
  void trace_entities_until(Time until) { entities_.activations.trace_until(until); }

  // --- the control loop ---
  void set_cluster_id(std::uint64_t id) { context_.cluster_id = id; }
  void set_side(ClusterSide side) { context_.side = std::move(side); }
  void set_agreed_members(std::vector<NodeKey> keys) { context_.agreed_members = std::move(keys); }
  void set_fingerprints(FingerprintBy by) { context_.fingerprints = by; }
  // Until when handlers of strict types may start.
  void set_strict_until(Time until);
  void set_known_types(std::vector<HostedType> types);
  void on_table(const AllocationTable& table);
  // Calls DataListener::on_busy with the time since the last call, if that was lately.
  void report_busy() {
    auto report = entities_.busy.take(context_.now);
    if (report) context_.listener->on_busy(*report);
  }
  void on_region_command(NodeKey from, const ControlMessage& command);
  // This node leaves the cluster: workers that are not here yet go elsewhere.
  void begin_leave() {
    front_.refuse_workers();
    remote_.workers().begin_leave();
    entities_.watchdog.begin_leave();
    leave_by(kNever);
  }
  // So that faulty entities do not hold back their shards until this node stops.
  void leave_by(Time deadline) { entities_.deadlines.leave_by(deadline); }
  // See owed_messages. The count includes the tells that have found no owner.
  [[nodiscard]] bool owes(Time began) const {
    return owes_messages(entities_.table, began, context_.now);
  }
  [[nodiscard]] std::uint64_t owed(Time began) const {
    return owed_messages(entities_.table, began, context_.now) + held_.tells();
  }
  [[nodiscard]] bool drains() const { return entities_.moves.any_draining(); }
  // That deadline has passed: logs the entities that are still here.
  void name_stranded();
  [[nodiscard]] const MoveFaults& move_faults() const { return entities_.faults; }
  // No other node hosts these types: their workers go elsewhere too, and the states stay here until
  // the shards follow them.
  void send_workers_away(const std::vector<std::string>& types);
  // The last words of a node that has left, or could not in time.
  void give_up_states() {
    left_ = true;
    if (storage_) storage_->close();
    entities_.moves.give_up_states();
  }
  // To a member, or who may become one.
  void connect(const NodeInfo& node) {
    links_.gone().remove(node.key);
    links_.open(node, kNever);
  }
  // For a few envelopes only: the link goes again by itself, unless `connect` claims it.
  void reach(const NodeInfo& node) { links_.reach(node); }
  // Ends a `connect`: of a node that may come again; of one that left in good order; of a dead one.
  void let_go(NodeKey node) { links_.let_go(node); }
  void part_from(NodeKey node) { topology_.on_departing(node); }
  void bury(NodeKey node) { topology_.on_death(node); }

  [[nodiscard]] const DataConfig& config() const { return context_.config; }
  [[nodiscard]] milliseconds uptime() const {
    return std::chrono::duration_cast<milliseconds>(context_.now - born_);
  }
  [[nodiscard]] FrontDoor& front() { return front_; }
  [[nodiscard]] PeerDoor& peers() { return peers_; }
  [[nodiscard]] Links& links() { return links_; }
  [[nodiscard]] Sessions& sessions() { return sessions_; }
  [[nodiscard]] AskTable& asks() { return asks_; }
  [[nodiscard]] ShardTable& shards() { return shards_; }
  [[nodiscard]] const ShardTable& shards() const { return shards_; }
  [[nodiscard]] Router& router() { return router_; }
  [[nodiscard]] Topology& topology() { return topology_; }
  [[nodiscard]] Storage* storage() { return storage_.get(); }  // null without a store
  [[nodiscard]] DataStatus status();
  [[nodiscard]] Marks marks() const;  // of all its regions and routes, too

 private:
  // For the handlers that input runs at once, and again for those that were queued.
  static constexpr Duration kSlice = milliseconds(20);

  [[nodiscard]] RoutingParts routing() {
    return {links_, sessions_, asks_, shards_, held_, regions_, gauge_};
  }
  [[nodiscard]] bool has_work() {
    return asks_.has_deferred() || front_.withdrawals().any() || !entities_.table.ready().empty() ||
           !entities_.table.freed().empty() || !entities_.cycles.outbox().empty();
  }
  Errc tell_under_pressure(wire::Message& message);
  void run(std::size_t& budget);
  void tick();
  [[nodiscard]] bool repartitions() const {
    return partition_owner_.busy() || partition_routes_.busy();
  }
  void dismiss_workers(const TypeInfo& type, const std::string& why);
  void add_entity_counters(DataStatus& status);
  void refuse_late(ReplyCallback& done);

  // Each part uses only those above it.
  DataContext context_;
  Catalog catalog_;
  Links links_;
  Sessions sessions_;
  AskTable asks_;
  EntityRuntime entities_;
  LocalBackend local_;
  RemoteBackend remote_;
  ShardTable shards_;
  HeldQueues held_;
  Regions regions_;
  PressureGauge gauge_;
  Router router_;
  PartitionRoutes partition_routes_;
  PartitionOwner partition_owner_;
  Topology topology_;
  FrontDoor front_;
  PeerDoor peers_;
  PartitionCommands partition_commands_;
  std::unique_ptr<Storage> storage_;
  Time next_claim_{};
  bool has_singletons_ = false;
  bool left_ = false;
  bool ended_ = false;
  Time next_tick_{};
  bool more_ = false;  // the budget of the pass ended before the work
  Time born_{};
  bool abandoned_ = false;
};

}  // namespace shardbus::runtime
