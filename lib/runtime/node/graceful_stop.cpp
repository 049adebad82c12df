#include "runtime/node/graceful_stop.hpp"

#include <algorithm>
#include <map>
#include <string>
#include <thread>

#include "runtime/driver/shutdown.hpp"
#include "transport/now.hpp"

namespace shardbus::runtime {
namespace {

constexpr Duration kWorkLook = milliseconds(5);
// For the removal from the member set and for deactivation hooks, which follow the handlers.
constexpr Duration kPartingReserve = std::chrono::seconds(1);

std::uint64_t uncommitted_changes(DataPlane& plane) {
  std::map<std::string, std::uint64_t> gauges;
  if (plane.parts().storage != nullptr) plane.parts().storage->add_counters(gauges);
  return gauges["uncommitted"];
}

}  // namespace

void GracefulStop::run() {
  node_.link.slice_inbox();
  node_.link.run([deadline = deadline_, baseline = baseline_](DataPlane& plane) {
    const MoveFaults& faults = plane.inspect().move_faults();
    if (baseline->began == Time{})
      *baseline = {transport::now(), faults.last_serial(), faults.lost_tells()};
    plane.cluster().leave_by(deadline);
  });
  left_ = hand_over();
  if (left_) return part();
  node_.link.run_and_wait([this](DataPlane& plane) {
    if (node_.stopped) return;
    plane.cluster().name_stranded();
    plane.cluster().give_up_states();
  });
}

bool GracefulStop::hand_over() {
  const Time cutoff = deadline_ - std::min((deadline_ - transport::now()) / 4, kPartingReserve);
  bool working = true;
  node_.control.set_working(working);
  node_.control.leave();
  do {
    if (node_.control.leaves_last()) admit(Senders::handlers);
    const bool before = working;
    node_.link.run_and_wait([&](DataPlane& plane) {
      working =
          !node_.stopped && transport::now() < cutoff && plane.inspect().owes(baseline_->began);
    });
    if (working != before) node_.control.set_working(working);
    if (node_.control.wait_left(transport::now() + kWorkLook)) return true;
  } while (transport::now() < deadline_ && !node_.stopped);
  return false;
}

void GracefulStop::part() {
  admit(Senders::handlers);
  Shutdown shutdown(transport::now(), deadline_);
  while (!shutdown.done() && !node_.stopped) {
    bool advanced = false;
    node_.link.run_and_wait([&](DataPlane& plane) {
      if (node_.stopped) return;
      const bool working = plane.inspect().owes(baseline_->began) || plane.inspect().drains() ||
                           uncommitted_changes(plane) > 0;
      advanced = shutdown.step(transport::now(), plane, working);
    });
    if (shutdown.closed()) admit(Senders::none);
    if (!advanced) std::this_thread::sleep_for(Shutdown::kStepInterval);
  }
  // Nobody relied on a node that never was a member.
  if (shutdown.problem().empty() || !node_.control.was_member()) return;
  node_.log.write(LogLevel::warn, "membership.left_unheard", std::string(shutdown.problem()));
}

void GracefulStop::admit(Senders senders) const {
  Senders before = node_.senders;
  while (before < senders && !node_.senders.compare_exchange_weak(before, senders)) {
  }
}

Status GracefulStop::outcome(DataPlane& plane) const {
  std::string text = left_ ? "" : "shards were not handed over within the deadline";
  const auto add = [&text](const std::string& loss) {
    if (!loss.empty()) text.append(text.empty() ? "" : "; ").append(loss);
  };
  const MoveFaults& faults = plane.inspect().move_faults();
  const std::uint64_t unhandled =
      plane.inspect().owed(baseline_->began) + faults.lost_tells() - baseline_->lost_tells;
  if (unhandled > 0) {
    add(std::to_string(unhandled) + " of the accepted messages went unhandled: allow more time, " +
        "or keep another host of their types running");
  }
  if (const std::uint64_t changes = uncommitted_changes(plane); changes > 0)
    add("the store had not confirmed " + std::to_string(changes) + " of the changes");
  add(faults.losses_after(baseline_->fault));
  return text.empty() ? Status() : Status(Errc::timeout, text);
}

}  // namespace shardbus::runtime
