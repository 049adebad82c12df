// The data plane of one incarnation of a node, and what surrounds it: the wires, the notes for the
// control plane, and the messenger of entities and callers.
#pragma once

#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "runtime/data/data_plane.hpp"
#include "sim/caller.hpp"
#include "sim/wires.hpp"

namespace shardbus::sim {

class Workload;

// The data plane's exit to the network.
class SimWire final : public runtime::WirePort {
 public:
  using MachineOf = std::function<int(NodeKey)>;
  using Tap = std::function<void(std::string_view frame)>;
  SimWire(int machine, Wires& wires, Wires& front, MachineOf machine_of, Tap on_front_send)
      : machine_(machine),
        wires_(wires),
        front_(front),
        machine_of_(std::move(machine_of)),
        on_front_send_(std::move(on_front_send)) {}

  bool send_front(std::uint32_t connection, bool, std::string_view frame) override {
    if (!front_.takes_reply(connection) || !front_.reply(machine_, connection, frame)) return false;
    on_front_send_(frame);
    return true;
  }
  bool send_peer(std::uint32_t connection, std::string_view frame) override {
    return wires_.reply(machine_, connection, frame);
  }
  bool send_link(NodeKey node, std::string_view frame) override {
    return wires_.send(machine_, node, frame);
  }
  void open_link(const NodeInfo& node) override {
    wires_.open(machine_, node.key, machine_of_(node.key));
  }
  void close_link(NodeKey node) override { wires_.close(machine_, node); }
  void kick_front(std::uint32_t connection) override { front_.kick(connection); }
  [[nodiscard]] bool front_is_behind(std::uint32_t connection) const override {
    return front_.behind(connection);
  }
  [[nodiscard]] bool front_is_gone(std::uint32_t connection) const override {
    return front_.gone(connection);
  }

 private:
  int machine_;
  Wires& wires_;
  Wires& front_;
  MachineOf machine_of_;
  Tap on_front_send_;
};

// What the data plane noted down for the control plane.
class Notes final : public runtime::DataListener {
 public:
  using Log = std::function<void(std::string_view event, const std::string& text)>;
  using Awake = std::function<bool(Time)>;
  Notes(Log log, Awake awake) : log_(std::move(log)), awake_(std::move(awake)) {}

  void on_control(NodeKey from, ControlMessage message) override {
    messages.emplace_back(from, std::move(message));
  }
  void on_traffic(NodeKey from) override { traffic.insert(from); }
  void on_link_lost(NodeKey node) override { lost.push_back(node); }
  void on_hosted_types(std::vector<HostedType> types) override { hosted = std::move(types); }
  void on_admin(runtime::AdminCall call) override {
    if (call.method.find("subscription") != std::string::npos) admin.push_back(std::move(call));
  }
  void on_busy(const BusyReport& report) override { busy = report; }
  void log(LogLevel, std::string_view event, std::string text) override { log_(event, text); }
  // A machine that wakes up judges its pause before any frame is read (World::wake_up), so this
  // says no only where the control loop alone is late.
  [[nodiscard]] bool awake(Time now) const override { return awake_(now); }

  // Traffic alone does not wake the control loop.
  [[nodiscard]] bool wake() const {
    return !messages.empty() || !lost.empty() || hosted.has_value() || busy.has_value() ||
           !admin.empty();
  }

  std::vector<std::pair<NodeKey, ControlMessage>> messages;
  std::set<NodeKey> traffic;
  std::vector<NodeKey> lost;
  std::optional<std::vector<HostedType>> hosted;
  std::optional<BusyReport> busy;
  std::vector<runtime::AdminCall> admin;  // no other method is simulated

 private:
  Log log_;
  Awake awake_;
};

// Of whatever runs on the node; says `stopped` once the plane is gone.
class SimMessenger final : public runtime::NodeMessenger, public CancellingCaller {
 public:
  Status tell(const Outgoing& message) override {
    return Status(plane == nullptr ? Errc::stopped : plane->tell(message));
  }
  void ask(const Outgoing& message, milliseconds timeout, ReplyCallback done) override {
    open_ask(message, timeout, std::move(done));
  }
  std::uint64_t open_ask(const Outgoing& message, milliseconds timeout,
                         ReplyCallback done) override {
    if (plane != nullptr) return plane->ask(message, timeout, std::move(done));
    done({Errc::stopped, {}, {}});
    return 0;
  }
  void cancel(std::uint64_t ask, std::string_view type, std::string_view id) override {
    plane->cancel(ask, type, id);
  }
  Result<std::string> ask_and_wait(const Outgoing&, milliseconds) override {
    return Status(Errc::would_deadlock);
  }
  Status answer(const ReplyAddress& to, const ReplyView& reply) override {
    if (plane == nullptr) return Status(Errc::stopped);
    plane->answer(to, reply);
    return {};
  }
  Status answer_by_right(const ReplyAddress& to, const ReplyView& reply) override {
    if (plane == nullptr) return Status(Errc::stopped);
    plane->answer_by_right(to, reply);
    return {};
  }
  void run_in_pass(UniqueFunction<void()> work) override {
    if (plane == nullptr || !post) return work();
    post(std::move(work));
  }
  // Whoever calls now: the incarnation whose plane it is; 0: none any more.
  [[nodiscard]] NodeKey caller() const override {
    return plane == nullptr ? kNoNode : plane->config().self.key;
  }
  runtime::DataPlane* plane = nullptr;
  std::function<void(UniqueFunction<void()>)> post;  // empty: every caller is in a pass
};

// Threads for handlers, as many as there are handlers: each one begins at once, and is done after a
// while.
class SimPool final : public runtime::Executor {
 public:
  // Runs something in a pass of this very process, if it still lives then.
  using Later = std::function<void(Duration delay, std::function<void()> what)>;
  SimPool(Later later, std::function<Duration()> length)
      : later_(std::move(later)), length_(std::move(length)) {}

  void post(Source, UniqueFunction<void()> work, UniqueFunction<void()> done) override {
    const auto job = jobs_.insert(jobs_.end(), {std::move(work), std::move(done)});
    later_({}, [this, job] {
      job->work();
      later_(length_(), [this, job] {
        job->done();
        jobs_.erase(job);
      });
    });
  }

 private:
  struct Job {
    UniqueFunction<void()> work;
    UniqueFunction<void()> done;
  };
  std::list<Job> jobs_;  // they can own entities, which must not outlive the process
  Later later_;
  std::function<Duration()> length_;
};

struct ProcessOptions {
  Notes::Log log;
  Notes::Awake awake;
  SimPool::Later later;
  std::function<Duration()> length;  // of a handler; empty: handlers run within the pass
};

struct Process {
  Process(runtime::DataConfig data, SimWire& wire, ProcessOptions options);
  ~Process();
  Process(const Process&) = delete;
  Process& operator=(const Process&) = delete;

  [[nodiscard]] NodeKey key() const { return data.config().self.key; }
  // Runs `what` in a pass of the data plane.
  template <class F>
  void pass(Time now, F&& what) {
    data.begin(now);
    what();
    data.end();
  }
  [[nodiscard]] const core::Region& region(const ShardName& shard);
  // By the partition map that this process has.
  [[nodiscard]] ShardName shard_of(const Workload& workload, std::uint32_t entity);
  [[nodiscard]] std::string state_text();

  Notes notes;
  std::shared_ptr<SimMessenger> messenger = std::make_shared<SimMessenger>();
  std::unique_ptr<SimPool> pool;
  runtime::DataPlane data;
  std::function<Generation(const ShardName&)> generation;  // see Checker::last_owned
  std::function<Time()> lease_end;                         // see Driver::strict_until
};

}  // namespace shardbus::sim
