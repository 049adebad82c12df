// What the control loop tells a data plane. Threads: within a pass.
#pragma once

#include "base/model/features.hpp"
#include "runtime/data/data_parts.hpp"

namespace shardbus::runtime {

class ClusterCommands {
 public:
  explicit ClusterCommands(DataParts& parts) : parts_(parts) {}

  // Until then, activations and deactivations are logged at debug level.
  void trace_entities_until(Time until) { parts_.entities.activations.trace_until(until); }

  void set_cluster_id(std::uint64_t id) { parts_.context.cluster_id = id; }
  void set_side(ClusterSide side) { parts_.context.side = std::move(side); }
  void set_agreed_members(std::vector<NodeKey> keys) {
    parts_.context.agreed_members = std::move(keys);
  }
  void set_joining(bool joining) { parts_.context.joining = joining; }
  void set_standing(Standing standing) {
    parts_.standing = standing;
    parts_.context.all_leave = standing.all_leave;
  }
  void set_peer_leaves(bool leaves) { parts_.entities.watchdog.set_peer_leaves(leaves); }
  void set_fingerprints(FingerprintBy by) { parts_.context.fingerprints = by; }
  void set_older_readers(bool any) { parts_.context.older_readers = any; }
  void set_queue_support(QueueSupport support) {
    parts_.queues.set_support(support);
    parts_.context.has_member_before_0_4 = support == QueueSupport::older_member;
  }
  // Until when handlers of strict types may start.
  void set_strict_until(Time until);
  void set_known_types(std::vector<HostedType> types);
  void on_table(const AllocationTable& table);
  // Calls DataListener::on_busy with the time since the last call, if that was lately.
  void report_busy() {
    auto report = parts_.entities.busy.take(parts_.context.now);
    if (!report) return;
    if (has_autopilot(parts_.context.config.traits))
      name_heaviest_keys(parts_.entities.traffic, *report);
    parts_.context.listener->on_busy(*report);
  }
  void on_region_command(NodeKey from, const ControlMessage& command);
  // This node leaves the cluster: workers that are not here yet go elsewhere.
  void begin_leave() {
    parts_.remote.workers().begin_leave();
    parts_.entities.watchdog.begin_leave();
    leave_by(kNever);
  }
  // So that faulty entities do not hold back their shards until this node stops.
  void leave_by(Time deadline) { parts_.entities.deadlines.leave_by(deadline); }
  // That deadline has passed: logs the entities that are still here.
  void name_stranded();
  // No other node hosts these types: their workers go elsewhere too, and the states stay here until
  // the shards follow them.
  void send_workers_away(const std::vector<std::string>& types) {
    parts_.remote.last_workers().send_away(types);
  }
  // The last words of a node that has left, or could not in time.
  void give_up_states() {
    parts_.left = true;
    if (parts_.storage) parts_.storage->close();
    parts_.entities.moves.give_up_states();
  }
  // To a member, or who may become one.
  void connect(const NodeInfo& node) {
    parts_.links.gone().remove(node.key);
    parts_.links.open(node, kNever);
  }
  // For a few envelopes only: the link goes again by itself, unless `connect` claims it.
  void reach(const NodeInfo& node) { parts_.links.reach(node); }
  // Ends a `connect`: of a node that may come again; of one that left in good order; of a dead one.
  void let_go(NodeKey node) { parts_.links.let_go(node); }
  void part_from(NodeKey node) { parts_.peer_closer.on_removed(node); }
  void bury(NodeKey node) {
    parts_.topology.on_death(node);
    parts_.queues.on_death();
  }

 private:
  void dismiss_workers(const TypeInfo& type, const std::string& why);

  DataParts& parts_;
};

}  // namespace shardbus::runtime
