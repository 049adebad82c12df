// One machine of the simulated cluster: at most one process at a time. Each start is a new
// incarnation; a process that lost its place goes on as the next one, with the sockets it has.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "runtime/driver/driver.hpp"
#include "runtime/driver/graceful_stop.hpp"
#include "sim/clock.hpp"
#include "sim/process.hpp"

namespace shardbus::sim {

struct GossipSource {
  NodeInfo node;
  Time since{};  // when the subscription is established
};

struct Node {
  int machine = 0;
  std::string name;
  Clock clock;
  std::uint64_t lives = 0;  // incarnations so far
  std::uint64_t starts = 0;
  NodeInfo info;
  NodeKey retiring;  // the previous incarnation, while it flushes its sessions
  std::unique_ptr<SimWire> wire;
  std::unique_ptr<runtime::DriverPort> port;
  std::unique_ptr<runtime::Driver> driver;
  std::unique_ptr<Process> process;  // empty: none runs
  std::vector<HostedType> hosts;     // that it announces, unless workers host them
  std::vector<HostedType> offered;   // by its data plane
  Time hosts_since{};                // the last change of it while it ran
  bool skips_answers = false;
  std::map<NodeKey, GossipSource> connected;
  bool paused = false;
  bool busy = false;       // a pass of a slow process takes its time
  Duration lag{};          // how late each of its passes may be
  Duration control_lag{};  // and how late its control loop alone
  bool look_due = false;   // the late control loop will look
  Time judged{};           // when it looked last; of this machine's clock
  bool leaving = false;    // was told to; a late control loop may not know yet
  runtime::GracefulStop stop;
  runtime::GracefulStop::Progress stopping;
  Time stop_deadline{}, next_stop_step{};     // of this machine's clock
  std::deque<std::function<void()>> inbox;    // what arrives while it stands still
  std::deque<std::function<void()>> unread;   // frames that a held process does not read
  std::deque<std::function<void()>> unheard;  // gossip for a control loop that is late
  Time wake_at = kNever;

  [[nodiscard]] bool running() const { return process != nullptr; }
  [[nodiscard]] bool awake() const { return running() && !paused && !busy; }
  [[nodiscard]] bool takes_calls() const { return stopping.senders == runtime::Senders::all; }
  [[nodiscard]] control::ControlPlane& control() const { return driver->control(); }
  [[nodiscard]] runtime::DataPlane& data() const { return process->data; }
  [[nodiscard]] Marks marks() const {
    Marks all = control().marks();
    all.add(data().inspect().marks());
    return all;
  }
};

}  // namespace shardbus::sim
