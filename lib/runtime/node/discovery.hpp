// Finds the cluster through the seeds, or decides to bootstrap one.
#pragma once

#include "runtime/node/control_log.hpp"
#include "runtime/node/former_members.hpp"
#include "runtime/node/refounding.hpp"
#include "runtime/node/seeds.hpp"

namespace shardbus::runtime {

// Guarantees that a node bootstraps only if it may, and no seed is in a cluster. A member keeps
// looking for the other side of a split brain. Threads: the control loop's.
class Discovery {
 public:
  struct Options {
    std::string cluster;
    std::vector<std::string> seeds;  // without this node's own address
    bool may_bootstrap = false;
    DowningPolicy downing{};
  };
  Discovery(transport::ZmqContext& context, Driver& driver, ControlLog& log, Options options);

  void open();
  void step();
  void close();
  void observe(const control::Event& event);
  // Before the driver rejoins: the former members become seeds.
  void on_removed();

  // Why this node is in no cluster.
  [[nodiscard]] std::string waits_for() const;
  [[nodiscard]] Time founded_anew() const { return founded_anew_; }
  // For waiting on their sockets.
  [[nodiscard]] Seeds& seeds() { return seeds_; }

 private:
  void probe_former_members();
  void ask_seeds();
  void look_for_others();
  void report_waiting();
  void take(const Seeds::Answer& answer);
  void decide_bootstrap();
  void begin_control(bool bootstrap);

  Driver& driver_;
  ControlLog& log_;
  Options options_;
  Seeds seeds_;
  FormerMembers former_members_;
  Refounding refounding_;
  Time next_seed_report_{};
  Time next_seed_look_{};
  Time founded_anew_ = kNever;
  std::string refusal_;   // by the cluster that it last asked; empty: none
  bool refused_ = false;  // since the last report on the seeds
  bool founder_ = false;  // of the cluster that it is in
};

}  // namespace shardbus::runtime
