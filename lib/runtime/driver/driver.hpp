// Connects the control plane of a process to its data plane, across all its incarnations.
//
// It has no threads, clocks or sockets, so the real node and the simulator share it. Use it from
// one thread; it reaches the data plane only through DriverPort::run.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/downing/flap_damper.hpp"
#include "core/downing/split_healer.hpp"
#include "runtime/control/control_plane.hpp"
#include "runtime/driver/downing_lease.hpp"
#include "runtime/driver/driver_port.hpp"
#include "runtime/driver/incarnations.hpp"
#include "wire/envelope.hpp"

namespace shardbus::runtime {

class Driver {
 public:
  // `config.self` is the first incarnation. lease-majority needs `store`.
  Driver(control::ControlConfig config, DriverPort& port, std::shared_ptr<Store> store = nullptr);

  // Creates the control plane, or replaces one that is in no cluster.
  void start(Time now, bool bootstrap);
  [[nodiscard]] bool started() const { return control_ != nullptr; }
  // Valid once started, until the next `start` or `rejoin`.
  [[nodiscard]] control::ControlPlane& control() { return *control_; }
  [[nodiscard]] const control::ControlPlane& control() const { return *control_; }

  // --- inputs; all may come before `start` ---
  struct Gossip {
    bool valid = false;
    NodeKey digest_from;  // kNoNode unless the frame was a digest
  };
  Gossip on_gossip(Time now, std::string_view frame);
  void on_link_lost(Time now, NodeKey node);
  // A seed answered WHO; only once started.
  void on_seed(Time now, const wire::Here& here);
  // One of `former_members` answered WHO.
  void on_former_member(Time now, const wire::Here& here);
  void on_hosted_types(Time now, std::vector<HostedType> types);
  // Begins a graceful leave, which later incarnations continue, or changes its needs. The data
  // plane is told the node's Standing from then on.
  void leave(Time now, const StopNeeds& needs = {});

  // Lets the control plane decide, and applies the result.
  void step(Time now);
  [[nodiscard]] Time next_deadline() const;
  // True once this incarnation is out of the cluster: call `rejoin`.
  [[nodiscard]] bool removed() const { return removed_; }
  [[nodiscard]] const std::string& removal_reason() const { return removal_reason_; }
  // Replaces both planes by those of a new incarnation. `seed`: see ControlConfig.
  void rejoin(Time now, std::uint64_t seed);

  [[nodiscard]] const NodeInfo& self() const { return config_.self; }
  [[nodiscard]] const std::vector<HostedType>& hosts() const { return config_.hosts; }
  [[nodiscard]] const std::shared_ptr<const AllocationTable>& table() const { return table_; }
  [[nodiscard]] bool in_cluster() const { return started() && control_->cluster_id() != 0; }
  // Addresses to send WHO to about twice a second: another side of the cluster may be there.
  [[nodiscard]] const std::vector<std::string>& former_members() const {
    return healer_.addresses();
  }
  [[nodiscard]] bool leaving() const { return stop_.has_value(); }
  // The end of the lease for strict types, as last given to the data plane.
  [[nodiscard]] Time strict_until() const { return synced_.strict_until; }

 private:
  // What the current data plane has been given. Each update costs a pass, so only changes are sent.
  struct Synced {
    std::uint64_t cluster_id = 0;
    std::vector<HostedType> known_types;
    Stamp agreed;
    ClusterSide side;
    bool by_bytes = false;
    bool older_readers = false;
    QueueSupport queues = QueueSupport::unknown;
    Time side_due{};
    Time busy_due{};
    Time strict_until{};
    std::vector<std::string> only_here;
    std::optional<bool> joining;
    bool leave_begun = false;
    bool peer_leaves = false;
    Standing standing;
  };

  struct QueuedTable;

  void apply_outputs();
  void arbitrate(Time now);
  void apply(control::ControlOutput& output);
  void pass_on(AllocationTable table);
  void publish(const ControlMessage& message);
  void connect(const NodeInfo& node);
  void disconnect(const control::DisconnectNode& output);
  void sync_cluster();
  void sync_leavers();
  void sync_joining();
  void sync_servers(Time now);
  void sync_members();
  void sync_fingerprints();
  void sync_older_readers();
  void sync_queue_support();
  void sync_side(Time now);
  void sync_lease();
  void sync_standing(bool left);
  void measure(Time now);
  void send_workers_away();

  control::ControlConfig config_;
  DriverPort& port_;
  std::shared_ptr<Store> store_;
  std::unique_ptr<control::ControlPlane> control_;
  std::unique_ptr<DowningLease> downing_lease_;  // under lease-majority, while in a cluster
  std::shared_ptr<const AllocationTable> table_ = std::make_shared<AllocationTable>();
  // Reset when nodes come or go, so that no table overtakes that news.
  std::shared_ptr<QueuedTable> queued_table_;
  std::map<NodeKey, NodeInfo> connected_;
  Synced synced_;
  Incarnations incarnations_;
  downing::SplitHealer healer_;
  downing::FlapDamper damper_;
  std::vector<NodeInfo> departed_;  // removed as dead, and perhaps still in the member set
  KeySet lost_side_;                // not joined again before `lost_side_until_`
  Time lost_side_until_{};
  Time servers_due_{};
  std::string removal_reason_;
  bool skips_answers_ = false;  // as the port was told
  bool removed_ = false;
  std::optional<StopNeeds> stop_;
};

}  // namespace shardbus::runtime
