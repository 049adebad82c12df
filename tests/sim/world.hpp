// A cluster on virtual time: machines, network and the faults that can be done to them.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "sim/breaks.hpp"
#include "sim/checker.hpp"
#include "sim/client.hpp"
#include "sim/database.hpp"
#include "sim/ledger.hpp"
#include "sim/network.hpp"
#include "sim/node.hpp"
#include "sim/wires.hpp"
#include "sim/worker_session.hpp"
#include "sim/workload.hpp"

namespace shardbus::sim {

struct WorldConfig {
  std::uint64_t seed = 1;
  int machines = 3;
  std::vector<HostedType> types;  // every worker hosts all that are `attached`
  bool overlap_allowed = false;
  bool lossless = false;        // nothing will be done to it that may lose a message
  bool resets_only = false;     // nothing but planned moves and connection resets
  bool false_refusals = false;  // a firewall may make both sides of a split go on
  bool durable = false;         // the data planes have a store
  Duration leave_timeout = std::chrono::seconds(65);  // above the timeout of any ask
  WorkloadConfig workload;
  runtime::DataConfig data;  // limits and times
  Breaks breaks;
  downing::Rules downing;
  std::uint32_t min_members = 1;
  Duration stable_after{};  // 0: by size
  bool quiescent = false;   // a few nodes gossip as a large cluster does
  AutopilotOptions autopilot;
  bool invented_load = false;  // see invented_load.hpp; the autopilot then decides without delay
  bool hash_trace = false;     // costs a text per output
  std::function<void(const std::string& line)> trace;  // empty: no trace
};

class World : private WireEvents {
 public:
  explicit World(WorldConfig config);

  void add_client(bool smart);
  void add_worker(const HostedType& type, bool lifecycle);
  // For a worker of another kind, which is made from `next_worker`.
  void add_worker(std::unique_ptr<WorkerSession::Host> made) {
    workers_.push_back(std::move(made));
  }
  PeerContext next_worker() { return peer_context("worker" + std::to_string(workers_.size())); }
  // Nodes host these instead of the counters, and only `call_from` sends.
  void replace_workload(std::vector<EntityType> types);
  // After that, at any time. The `hosts` fault leaves it alone.
  void add_entity_type(const EntityType& type);
  // In a pass of one node or client, unless that cannot send now.
  void call_from(std::uint64_t pick, const std::function<void(CancellingCaller&)>& what);

  // --- faults and commands ---
  void start(int machine, bool bootstrap);  // a new incarnation; joins through the others
  void crash(int machine);
  void pause(int machine);
  void resume(int machine);
  void slow(int machine, Duration lag);          // each pass comes late by up to `lag`; 0: no more
  void slow_control(int machine, Duration lag);  // the control loop alone
  void drift(int machine, std::int64_t ppm);
  void jump_clock(int machine, Duration by);
  void leave(int machine);
  // Even if the cluster cannot spare it.
  void begin_stop(Node& node);
  void down(int at, int machine);  // an operator at `at` declares the member of `machine` dead
  // The operator says that whoever was removed by evidence is gone for good.
  // Says so to each side that nobody lives beside: an operator first ends whom it counts out.
  void confirm();
  void order(const coordinator::Order& order);
  void refuse(int at, int machine);  // `at` finds the port of the last life of `machine` closed
  void host(int machine, std::vector<HostedType> types);  // announces these only
  void block(int from, int to);
  // As `block`, by a firewall that resets the connections of `from` and refuses new ones.
  void reject(int from, int to);
  void unblock(int from, int to);
  void clog(int from, int to);
  void release(int from, int to);
  void set_weather(int from, int to, const LinkWeather& weather);
  void heal();  // links and clocks work again, and nobody is slow any more
  void reset_link(int a, int b) { wires_.reset(a, b); }
  void reset_front(int machine);  // all connections of clients and workers to or from it
  void reset_client(std::uint64_t pick);
  void crash_worker(std::uint64_t pick);
  void restart_worker(std::uint64_t pick);  // gracefully
  void garble(int from, int to, Garble how) { wires_.garble(from, to, how); }
  // Of processes that start from now on.
  void set_rules(const downing::Rules& rules) { config_.downing = rules; }
  void set_min_members(std::uint32_t members) { config_.min_members = members; }
  void quiet() { workload_.quiet(); }  // callers send nothing more
  void ask_everything();               // from every node and client
  void go_on_asking();                 // where a buffer was full
  [[nodiscard]] std::string unfinished() const { return workload_.unfinished(); }

  void after(Duration delay, std::function<void()> what) { events_.after(delay, std::move(what)); }
  // Returns false once an invariant broke.
  bool run_until(Time when);
  bool run_for(Duration time) { return run_until(now() + time); }

  [[nodiscard]] Time now() const { return events_.now(); }
  [[nodiscard]] Time here(const Node& node) const { return node.clock.local(now()); }
  [[nodiscard]] Node& node(int machine) { return nodes_[static_cast<std::size_t>(machine)]; }
  [[nodiscard]] const Node& node(int machine) const {
    return nodes_[static_cast<std::size_t>(machine)];
  }
  [[nodiscard]] int machines() const { return static_cast<int>(nodes_.size()); }
  [[nodiscard]] bool anybody_in_cluster() const;
  // Members of a second cluster, which an operator bootstrapped beside the largest.
  [[nodiscard]] std::vector<int> beside_the_largest() const;
  [[nodiscard]] int decider() const;  // a machine that may decide now; -1: none
  // Where nothing may be lost: somebody else stays who can take over all that `machine` has.
  [[nodiscard]] bool can_spare(int machine) const;
  // Why the cluster is not in a settled state; empty if it is: all machines run and are up in one
  // counted set, all tables are equal, every shard of every type has its owner, and every node has
  // an open route to it.
  [[nodiscard]] std::string unsettled() const;
  [[nodiscard]] const std::optional<std::string>& broken() const { return broken_; }
  [[nodiscard]] Network& network() { return network_; }
  [[nodiscard]] Random& random() { return random_; }
  [[nodiscard]] const Workload& workload() const { return workload_; }
  [[nodiscard]] Checker& checker() { return checker_; }
  [[nodiscard]] Database& database() { return database_; }
  [[nodiscard]] const WorldConfig& config() const { return config_; }
  // For the nodes that start afterwards.
  void limit_stored_tells(std::size_t limit) { config_.data.stored_tells_per_entity = limit; }
  [[nodiscard]] const Events& clock() const { return events_; }
  [[nodiscard]] Ledger& ledger() { return ledger_; }
  [[nodiscard]] const Ledger& ledger() const { return ledger_; }
  [[nodiscard]] std::uint64_t events() const { return events_.count(); }
  [[nodiscard]] std::uint64_t trace_hash() const { return trace_hash_; }
  [[nodiscard]] Marks marks() const;  // of all processes that ever ran
  [[nodiscard]] std::string state_text() const;
  [[nodiscard]] std::string readable(const std::string& text) const;

 private:
  static constexpr Duration kGossipArrives = std::chrono::seconds(5);
  class NodePort;
  enum class Side : std::uint8_t { control, data };
  struct Life {
    int machine = 0;
    std::string label;
  };

  // --- world_process.cpp: schedules the threads of one process ---
  void launch(Node& node, std::uint64_t incarnation, bool bootstrap);
  void begin_life(Node& node, const NodeInfo& self);
  ProcessOptions process_options(Node& node);
  void host_entities(Node& node);
  void renew(Node& node, const NodeInfo& self);
  void stop(Node& node, const char* why);
  void act(Node& node, Side side, const std::function<void()>& what);
  void wake_up(Node& node);
  void stall(Node& node);
  void look_later(Node& node);
  void look(Node& node);
  [[nodiscard]] bool held(const Node& node) const;
  void run(Node& node, Side side, const std::function<void()>& what);
  void pump(Node& node);
  void hand_over(Node& node);
  void announce(Node& node);
  void step_exit(Node& node);
  void run_follow_up_passes(Node& node);
  void check(Node& node);
  void schedule_wake(Node& node);

  // --- world_network.cpp: gossip, probes and seeds ---
  void observe(const Node& node, const control::ControlOutput& output);
  void forge(const Node& node, const ControlMessage& command);
  void publish(const Node& node, const std::string& bytes);
  void deliver_gossip(int from, int to, const std::string& bytes);
  void probe(Node& at, NodeKey node);
  void look_for_seeds(int machine, std::uint64_t starts);
  void probe_former_members(int machine);
  using HereInput = void (runtime::Driver::*)(Time, const wire::Here&);
  void answer_who(const Node& from, int machine, HereInput input);

  // --- world_peers.cpp: clients and workers ---
  FrontWires::Nodes front_nodes();
  void on_front_send(const Node& node, std::string_view frame);
  PeerContext peer_context(const std::string& name);
  void call_later(SimClient& client);

  // --- WireEvents ---
  [[nodiscard]] Port port(int machine) const override;
  void on_connected(int machine, NodeKey peer) override;
  void on_disconnected(int machine, NodeKey peer) override;
  void on_link_frame(int machine, NodeKey peer, std::string frame) override;
  void on_peer_frame(int machine, std::uint32_t connection, std::string frame) override;

  [[nodiscard]] std::string unsettled_owners(const AllocationTable& table) const;
  LedgerConfig ledger_config();
  Database::Config database_config();
  [[nodiscard]] bool is_up(const Node& node) const;
  [[nodiscard]] bool somebody_beside(const MemberSet& set) const;  // who lives in a cluster
  [[nodiscard]] bool has_rival(NodeKey key) const;                 // see LedgerConfig
  void order(Node& node, const coordinator::Order& order);
  void call_later(int machine);
  void fail(const std::string& what);
  void trace(const Node& node, const std::string& line) { trace(node.name, line); }
  void trace(const std::string& who, const std::string& line);
  void hash(std::string_view bytes);
  void trace_frame(const Node& node, const std::string& from, const std::string& frame);
  [[nodiscard]] int machine_of(NodeKey key) const { return lives_.at(key).machine; }

  WorldConfig config_;
  std::map<NodeKey, Life> lives_;
  Random random_;
  Events events_;
  Network network_;
  Wires wires_;
  FrontWires front_;
  Checker checker_;
  Ledger ledger_;
  Workload workload_;
  std::optional<std::vector<EntityType>> entity_types_;  // none: the counters of the workload
  Database database_;
  std::vector<std::shared_ptr<SimMessenger>> messengers_;  // of all incarnations
  std::vector<Node> nodes_;
  std::vector<std::unique_ptr<SimClient>> clients_;
  std::vector<std::unique_ptr<WorkerSession::Host>> workers_;
  std::uint64_t checks_ = 0;
  std::optional<std::string> broken_;
  std::uint64_t trace_hash_;
  Marks marks_;  // of processes that ended
};

}  // namespace shardbus::sim
