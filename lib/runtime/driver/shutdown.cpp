#include "runtime/driver/shutdown.hpp"

#include <algorithm>

#include "runtime/data/data_plane.hpp"

namespace shardbus::runtime {
namespace {

// Must stay below the three seconds after which peers close their links to a node that has left.
constexpr Duration kOwnAsksWait = std::chrono::seconds(2);
// Closing a socket discards what it has not delivered, and clients confirm nothing.
constexpr Duration kClientLinger = std::chrono::milliseconds(50);

}  // namespace

Shutdown::Shutdown(Time now, Time deadline)
    : latest_(deadline),
      deadline_(std::min(deadline, now + kLimit)),
      own_asks_until_(now + kOwnAsksWait) {}

bool Shutdown::step(Time now, DataPlane& plane, bool working) {
  switch (stage_) {
    case Stage::created:
      // A watch would read again, and so take back each lease that the node releases.
      plane.parts().watched.close();
      plane.parts().watchers.close();
      plane.cluster().give_up_states();
      plane.front().say_goodbye();
      stage_ = Stage::draining;
      return true;
    case Stage::draining:
      if (working) deadline_ = std::min(latest_, now + kLimit);
      if (working || !plane.inspect().parted() ||
          (now < own_asks_until_ && plane.parts().asks.asks_itself())) {
        if (now < deadline_) return false;
        problem_ = "asks or tells through this node were still open; asks end in unknown_outcome";
      }
      plane.parts().sessions.end_credit();
      stage_ = Stage::drained;
      return true;
    case Stage::drained:
      plane.links().say_goodbye();
      if (plane.parts().sessions.size() > 0)
        linger_until_ = std::min(deadline_, now + kClientLinger);
      stage_ = Stage::confirming;
      return true;
    case Stage::confirming:
      if (now < linger_until_) return false;
      if (!plane.links().parted()) {
        if (now < deadline_) return false;
        if (problem_.empty()) problem_ = "a node did not answer our goodbye in time";
      }
      stage_ = Stage::done;
      return true;
    case Stage::done:
      break;
  }
  return false;
}

}  // namespace shardbus::runtime
