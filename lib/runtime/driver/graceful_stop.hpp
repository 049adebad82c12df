// Takes a node through a graceful stop: the handoff, the close of its sessions and links, and its
// removal from the member set (CLOSE.md).
//
// It has no threads, clocks or sockets, so the real node and the simulator share it.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "base/model/cluster.hpp"
#include "base/time.hpp"
#include "core/delivery/termination_detector.hpp"
#include "runtime/driver/steady_callers.hpp"
#include "shardbus/status.hpp"

namespace shardbus::runtime {

class DataPlane;
struct DataParts;

// Who in this process may still send through a node. It only ever advances.
enum class Senders : std::uint8_t { all, handlers, none };

// Guarantees that accepted work is finished unless the deadline comes first, and that the outcome
// counts what was cut. Use it within passes.
class GracefulStop {
 public:
  static constexpr Duration kStepInterval = std::chrono::milliseconds(4);

  // What the caller has to apply after a step.
  struct Progress {
    StopNeeds needs{StopStage::working};  // for Driver::leave
    Senders senders = Senders::all;
    bool done = false;
    bool leaves = false;  // until then, Driver::leave has to wait
  };

  // Call it every kStepInterval until it is done. Of several deadlines, the earliest counts. The
  // plane may be replaced by that of a new incarnation.
  // `has_input`: a port outside the plane still has messages for it.
  Progress step(DataPlane& plane, Time deadline, bool has_input = false);
  // Call it in the pass that stops the node, so that nothing is accepted after the count.
  [[nodiscard]] Status outcome(DataPlane& plane) const;
  // What the last step was waiting for; empty if the stop is complete.
  [[nodiscard]] std::string_view waits_for() const { return waits_for_; }

 private:
  void hand_over(DataPlane& plane);
  StopStage stage_when_idle(DataPlane& plane);
  void limit_own_asks(DataPlane& plane, bool working);
  bool awaits_unawaited_handlers(DataParts& parts);
  std::string_view finish_work(DataPlane& plane);
  bool may_end_calls(DataPlane& plane, bool busy);
  bool kept_tells_arrived(DataPlane& plane);
  std::string_view close(DataPlane& plane);
  void give_up(DataPlane& plane) const;

  Progress progress_;
  std::string_view waits_for_ = "the handoff of its shards";
  Time deadline_ = kNever;
  SteadyCallers callers_{Time{}, 0};
  Time asks_until_ = kNever;  // later asks do not keep shards here; kNever: not begun
  Time unawaited_until_ = kNever;
  std::shared_ptr<core::TerminationDetector> detector_ =
      std::make_shared<core::TerminationDetector>();
  bool calls_ended_ = false, outbox_settled_ = false, expects_hooks_ = false;
  bool was_idle_ = false, has_input_ = false;
  std::optional<std::set<std::uint64_t>> own_asks_;  // the slots that the stop waits for
  // Losses from before the stop are not its outcome.
  std::uint64_t earlier_fault_ = 0, earlier_lost_tells_ = 0, earlier_cut_asks_ = 0;
  std::uint64_t unroutable_tells_ = 0;
  std::uint64_t kept_tells_ = 0, barrier_ = 0;  // that round of the barrier follows so many
};

}  // namespace shardbus::runtime
