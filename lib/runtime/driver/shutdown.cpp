#include "runtime/driver/shutdown.hpp"

#include <algorithm>

#include "runtime/data/data_plane.hpp"

namespace shardbus::runtime {
namespace {

// Must stay below the three seconds after which peers close their links to a node that has left.
constexpr Duration kPeersWait = std::chrono::seconds(2);
// Closing a socket discards what it has not delivered, and clients confirm nothing.
constexpr Duration kClientLinger = std::chrono::milliseconds(50);
// The kernel's queue can be empty for a moment while ZeroMQ still has small frames for it.
constexpr Duration kRefillWait = std::chrono::milliseconds(100);

}  // namespace

Shutdown::Shutdown(Time now, Time deadline)
    : latest_(deadline),
      deadline_(std::min(deadline, now + kLimit)),
      peers_wait_until_(now + kPeersWait) {}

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
      if (!working && plane.front().slow_reader() != nullptr) linger_until_ = now + kRefillWait;
      if (working || !plane.inspect().parted() ||
          (now < peers_wait_until_ && plane.parts().asks.asks_itself())) {
        if (now < deadline_) return false;
        problem_ = "asks or tells through this node were still open; asks end in unknown_outcome";
      }
      // Our GOODBYE is behind a slow reader's backlog, so that client may still send.
      if (now < std::min({deadline_, peers_wait_until_, linger_until_})) return false;
      plane.parts().sessions.end_credit();
      stage_ = Stage::drained;
      return true;
    case Stage::drained:
      plane.links().say_goodbye();
      if (plane.parts().sessions.size() > 0)
        linger_until_ = std::max(linger_until_, now + kClientLinger);
      stage_ = Stage::confirming;
      return true;
    case Stage::confirming:
      if (const FrontSession* const reader = plane.front().slow_reader()) {
        linger_until_ = now + kRefillWait;
        if (now >= deadline_) {
          problem_ += problem_.empty() ? "" : "; ";
          problem_ +=
              reader->implicit ? "a client without a handshake" : "client '" + reader->label + "'";
          problem_ +=
              " did not read its replies in time, so its asks end in unknown_outcome; "
              "stop such clients before their node";
        }
      }
      if (now < std::min(deadline_, linger_until_)) return false;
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
