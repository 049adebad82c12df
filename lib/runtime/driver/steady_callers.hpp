// Decides when a last node that is never idle has to stop taking the calls of its clients. Pure.
#pragma once

#include <cstdint>
#include <utility>

#include "base/time.hpp"

namespace shardbus::runtime {

// A handler may need a client, so the calls end only if clients keep renewing the work. A round is
// over when all that was queued at its start is done. The last one is the last that fits into the
// first half of the stop's time, but clients must have called in it, and in an earlier one.
class SteadyCallers {
 public:
  // `calls` counts those of all clients so far.
  SteadyCallers(Time now, std::uint64_t calls) : began_(now), round_began_(now), calls_(calls) {}

  void end_round(Time now, Time deadline, std::uint64_t calls) {
    const Duration took = now - std::exchange(round_began_, now);
    if (std::exchange(calls_, calls) == calls || !std::exchange(called_before_, true)) return;
    must_end_ = must_end_ || is_late(now + took, deadline);
  }

  [[nodiscard]] Time began() const { return began_; }
  [[nodiscard]] Time round_began() const { return round_began_; }
  [[nodiscard]] bool must_end() const { return must_end_; }
  // Whether that time is in the second half.
  [[nodiscard]] bool is_late(Time at, Time deadline) const {
    return deadline != kNever && at - began_ >= deadline - at;
  }

 private:
  Time began_, round_began_;
  std::uint64_t calls_;
  bool called_before_ = false, must_end_ = false;
};

}  // namespace shardbus::runtime
