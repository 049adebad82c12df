// The control loop of a node: gossip, membership, election and coordination, on a thread of its own
// that data never blocks.
//
// Owns the gossip sockets and the driver. What the data plane notes down for it comes in by
// `DataListener`; what it decides goes to the link as work.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <thread>
#include <variant>
#include <vector>

#include "observe/log.hpp"
#include "os/wakeup.hpp"
#include "runtime/driver/driver.hpp"
#include "runtime/node/admin_desk.hpp"
#include "runtime/node/link.hpp"
#include "runtime/node/readiness.hpp"
#include "runtime/shared/ports.hpp"
#include "transport/death_probe.hpp"
#include "transport/gossip_sockets.hpp"

namespace shardbus::runtime {

class DatabasePilot;

struct ControlOptions {
  control::ControlConfig control;  // self: the first incarnation
  std::vector<std::string> seeds;  // without this node's own address
  bool may_bootstrap = false;
  bool death_proof = true;
  std::function<void(Time)> each_round = [](Time) {};
  std::shared_ptr<Store> store;              // for lease-majority; may be null
  std::shared_ptr<DatabasePilot> databases;  // may be null; ends with `join`
};

class ControlLoop final : public DataListener, private DriverPort {
 public:
  // Makes the data plane of a new incarnation; called before a node joins again.
  using Renew = std::function<void(const NodeInfo& self)>;

  ControlLoop(transport::ZmqContext& context, transport::GossipSockets gossip, Link& link,
              observe::Log& log, Readiness& readiness, ControlOptions options, Renew renew);
  ~ControlLoop() override;

  void start();
  void stop();
  // After `stop`, the thread only advances the link's pulse. Without that, a pass would not see its
  // time slice end, and would work off a whole backlog. Call this once the link has stopped.
  void join();
  // See Driver.
  void leave(StopNeeds needs) { (void)post(std::move(needs)); }
  // After the keyring has changed: ends the gossip connections of removed keys.
  void close_revoked() { (void)post(Revoked{}); }

  // --- DataListener, from within passes ---
  void on_control(NodeKey from, ControlMessage message) override;
  void on_traffic(NodeKey from) override;
  void on_link_lost(NodeKey node) override;
  void on_hosted_types(std::vector<HostedType> types) override;
  void on_busy(const BusyReport& report) override;
  void on_admin(AdminCall call) override;
  void on_entity_event(const ClusterEvent& event) override { history_.on_entity(event); }
  void on_remember_event(const ClusterEvent& event) override { history_.on_remember(event); }
  void log(LogLevel level, std::string_view event, std::string text) override;
  [[nodiscard]] bool awake(Time now) const override {
    return now - judged_.load(std::memory_order_relaxed) < unjudged_max_;
  }

 private:
  struct FromNode {
    NodeKey from;
    ControlMessage message;
  };
  struct LinkLost {
    NodeKey node;
  };
  struct Hosted {
    std::vector<HostedType> types;
  };
  struct Revoked {};
  using Input = std::variant<FromNode, LinkLost, Hosted, AdminCall, StopNeeds, Revoked, BusyReport>;

  // --- DriverPort ---
  void run(Work work) override;
  void renew(const NodeInfo& self) override { renew_(self); }
  void publish(const std::string& gossip) override { gossip_.publish(gossip); }
  void subscribe(const NodeInfo& node) override;
  void unsubscribe(NodeKey node) override;
  void skip_answers(bool skips) override;
  void probe(const NodeInfo& node) override;
  void observe(const control::ControlOutput& output) override;

  void loop();
  void keep_pulse();
  void wait();
  void service_gossip();
  bool caught_up(Time now);
  bool post(Input input);
  void take_inputs();
  void take(FromNode& input);
  void take(LinkLost& input);
  void take(Hosted& input);
  void take(BusyReport& input);
  void take(AdminCall& input) { admin_.take(input); }
  void take(const StopNeeds& needs);
  void take(Revoked& /*input*/) { gossip_.close_revoked(); }
  void read_gossip();
  void read_probes();
  void steer_databases(const ClusterView& view);
  void rejoin();
  [[nodiscard]] std::shared_ptr<const ClusterView> view() const;
  void report_placement();

  transport::GossipSockets gossip_;
  Time last_round_{};
  Time catching_up_until_{};
  Link& link_;
  observe::Log& log_;
  Readiness& readiness_;
  ControlOptions options_;
  Renew renew_;
  os::Wakeup wakeup_;
  transport::DeathProbe death_probe_;
  Driver driver_;  // started once this node knows whom to join
  ControlLog events_{log_, driver_};
  Discovery discovery_;
  AdminHistory history_;
  AdminDesk admin_;
  std::shared_ptr<const ClusterView> last_view_;
  bool placement_reported_ = false;

  std::mutex mutex_;
  std::vector<Input> inputs_;      // guarded by mutex_
  std::size_t admin_waiting_ = 0;  // of them; guarded by mutex_
  std::set<NodeKey> traffic_;      // guarded by mutex_
  // At most half of the pause that costs a node its place, so that no such pause is missed; many
  // times the interval between two looks.
  const Duration unjudged_max_;
  std::atomic<Time> judged_{kNever};  // the last look at the clock; never: there is no loop
  std::atomic<bool> stopping_{false};
  std::atomic<bool> looping_{false};
  std::atomic<bool> pulsing_{true};
  std::thread thread_;
};

}  // namespace shardbus::runtime
