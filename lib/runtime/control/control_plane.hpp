// The control plane of one node: composes the cores, turns the outputs of one into the inputs of
// another, and says what the node has to send. Pure as they are: no clock, thread or I/O.
// Use: call any number of on_*(), then take_outputs() once, then sleep until next_deadline().
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "base/marks.hpp"
#include "base/model/allocation.hpp"
#include "base/model/cluster_side.hpp"
#include "base/model/keys.hpp"
#include "base/model/queue_support.hpp"
#include "base/model/standing.hpp"
#include "base/time.hpp"
#include "core/coordinator/coordinator.hpp"
#include "core/downing/downing.hpp"
#include "runtime/control/control_config.hpp"
#include "runtime/control/control_outputs.hpp"
#include "runtime/control/control_status.hpp"
#include "shardbus/status.hpp"

namespace shardbus::control {

struct Parts;  // see parts.hpp

class ControlPlane {
 public:
  ControlPlane(Time now, ControlConfig config);
  ControlPlane(ControlPlane&&) noexcept;
  ControlPlane& operator=(ControlPlane&&) noexcept;
  ~ControlPlane();

  void on_digest(Time now, const Digest& digest);
  void on_heartbeat(Time now, const Heartbeat& heartbeat);
  void on_delta(Time now, NodeKey from, const TableDelta& delta);
  // From peer links; `from` is this node for the answers and reports of its own region.
  void on_message(Time now, NodeKey from, const ControlMessage& message);
  void on_traffic(Time now, NodeKey from);
  void on_link_lost(Time now, NodeKey node);
  void on_proof_of_death(Time now, NodeKey node);
  void on_exclusion(Time now, const downing::Exclusion& exclusion);
  // Another side of this cluster outranks this one, and has run beside it since `since`.
  void on_outranked(Time now, Time since, const std::string& reason);
  void on_hosted_types(Time now, std::vector<HostedType> hosts);
  // Takes this node's database servers, and gives those of the other members.
  std::vector<ServerMark> exchange_servers(std::vector<ServerMark> own);
  // Empty unless the other members use another database server than this node.
  [[nodiscard]] std::string server_refusal() const;
  // This node's busy time: about once a second, while wants_busy().
  void on_busy(Time now, BusyReport report);
  // A seed answered WHO. Repeat it while status().in_cluster is false.
  void on_seed(Time now, const NodeInfo& contact, const std::string& cluster,
               std::uint64_t cluster_id);
  // Call it again whenever `needs` changes.
  void leave(Time now, const StopNeeds& needs = {});
  // An operator's word that a member is dead.
  void down(Time now, const std::string& name, const std::string& actor = {});
  // An operator's order, for the coordinator alone; `not_ready` where this node does not decide.
  coordinator::Ordered order(Time now, const coordinator::Order& order);
  void on_tick(Time now);

  // Decides on everything that was heard, and hands out what follows. Call it after each batch.
  std::vector<ControlOutput> take_outputs();
  // Valid after take_outputs().
  [[nodiscard]] Time next_deadline() const;

  [[nodiscard]] ControlStatus status() const;
  [[nodiscard]] std::string state_text() const;
  [[nodiscard]] const AllocationTable& table() const;
  [[nodiscard]] const MemberSet& members() const;
  // What members host, by name, with the settings of the oldest that does. After take_outputs().
  [[nodiscard]] const std::vector<HostedType>& known_types() const;
  // While this node leaves and others stay: the types that nobody else could take from it.
  [[nodiscard]] std::vector<std::string> only_here() const;
  // While this node leaves, until LeaveDone.
  [[nodiscard]] Standing standing() const;
  // Whether this node is a member, and has a table if any other has.
  [[nodiscard]] bool knows_cluster() const;
  // Whether digests are rare, because the coordinator vouches for all members.
  [[nodiscard]] bool is_quiescent() const;
  // Whether the heartbeats that answer the coordinator may be filtered out. After take_outputs().
  [[nodiscard]] bool skips_answers() const;
  [[nodiscard]] bool wants_busy() const;
  // Off, unless this node decides.
  [[nodiscard]] coordinator::AutopilotStatus autopilot() const;
  [[nodiscard]] const downing::Side& side() const;
  // This node with the members heard in the last second, and with all that may be alive.
  [[nodiscard]] ClusterSide heard_side() const;
  [[nodiscard]] ClusterSide possible_side() const;
  // Whether the last digest of another member lacks the feature.
  [[nodiscard]] bool member_lacks(std::string_view feature) const;
  [[nodiscard]] QueueSupport queue_support() const;
  [[nodiscard]] Time joined_at() const;  // kNever: not a member yet
  [[nodiscard]] const Vote& vote() const;
  [[nodiscard]] Authority authority() const;
  [[nodiscard]] std::uint64_t cluster_id() const;
  // Until when this node may start handlers of strict types; never more than a lease ahead.
  [[nodiscard]] Time strict_until() const;
  [[nodiscard]] const IgnoredInputs& ignored() const;
  [[nodiscard]] coordinator::Plan plan(Time now) const;
  // Splits and merges that this node has coordinated lately, or coordinates now.
  [[nodiscard]] std::vector<coordinator::MapChange> map_changes() const;
  // Of this node, a member, or one that was lately; else its key.
  [[nodiscard]] std::string name_of(NodeKey node) const;
  [[nodiscard]] Duration usual_move() const;
  // The last changes of the table, oldest first; at most kHistoryMax.
  static constexpr std::size_t kHistoryMax = kChangesKept;
  [[nodiscard]] const std::deque<Change>& history() const;
  [[nodiscard]] Marks marks() const;  // of all its cores

 private:
  std::unique_ptr<Parts> parts_;
};

}  // namespace shardbus::control
