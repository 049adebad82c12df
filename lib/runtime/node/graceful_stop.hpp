// Takes a node through a graceful leave, on the thread that asked for it.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>

#include "observe/log.hpp"
#include "runtime/node/control_loop.hpp"
#include "runtime/node/link.hpp"

namespace shardbus::runtime {

// Who may still send through a node. It only ever advances.
enum class Senders : std::uint8_t { all, handlers, none };

// Guarantees that accepted messages which cannot move are handled here for as long as the deadline
// allows, and that the outcome counts those that were not.
class GracefulStop {
 public:
  // Losses from before the first leave are not its outcome. Leaves that overlap share this.
  struct Baseline {
    Time began{};
    std::uint64_t fault = 0;
    std::uint64_t lost_tells = 0;
  };
  struct Parts {
    Link& link;
    ControlLoop& control;
    observe::Log& log;
    std::atomic<Senders>& senders;
    const std::atomic<bool>& stopped;
  };
  GracefulStop(Parts node, Time deadline, std::shared_ptr<Baseline> baseline)
      : node_(node), deadline_(deadline), baseline_(std::move(baseline)) {}

  // Returns early if another thread stops the node.
  void run();
  // Call it in the pass that stops the node, so that nothing is accepted after the count.
  [[nodiscard]] Status outcome(DataPlane& plane) const;

 private:
  bool hand_over();
  void part();
  void admit(Senders senders) const;

  Parts node_;
  Time deadline_;
  std::shared_ptr<Baseline> baseline_;  // used within passes
  bool left_ = false;
};

}  // namespace shardbus::runtime
