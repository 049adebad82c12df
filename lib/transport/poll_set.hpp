// The descriptors of a reactor, and who waits for them: its own thread, or one that took that over.
//
// Taking over and giving back wakes nobody: the own thread waits for one set that holds the set of
// all descriptors, and that is switched off in it meanwhile. The kernel looks at what is ready as
// it is switched on again, so nothing is lost in between.
#pragma once

#include <algorithm>
#include <chrono>
#include <vector>

#include "os/poller.hpp"
#include "os/wakeup.hpp"

namespace shardbus::transport {

// What a poll found. Sockets that it does not name are left alone: to ask one whether it has
// something costs two calls of the kernel.
struct Ready {
  std::vector<int> descriptors;
  bool all = false;  // ask every socket: nothing had come for as long as a poller sleeps
  [[nodiscard]] bool has(int descriptor) const {
    return all ||
           std::find(descriptors.begin(), descriptors.end(), descriptor) != descriptors.end();
  }
  void clear() {
    descriptors.clear();
    all = false;
  }
};

struct ReadOutcome {
  bool any = false;   // something was read
  bool more = false;  // something may be left
  bool held = false;  // nothing may be read for now, whatever is ready: look again at the deadline
};

class PollSet {
 public:
  PollSet();

  void watch(int descriptor) const;
  void unwatch(int descriptor) const;
  // Whoever waits returns. From any thread.
  void wake() const { wakeup_.signal(); }

  // The own thread's wait. False if nothing came in time.
  bool wait_at_home(std::chrono::milliseconds timeout) const;
  // Whether somebody else waits, so that the own thread is not to be woken.
  void lend(bool lent) const;
  // Waits for all descriptors and gives those that are ready. One thread at a time: who polls.
  void wait(Ready& ready, std::chrono::milliseconds timeout) const;
  // Waits for wake() alone, as descriptors that nobody reads stay ready.
  void wait_for_wake(std::chrono::milliseconds timeout) const;

 private:
  os::Wakeup wakeup_;
  os::Poller all_;   // every descriptor, and the wake-up
  os::Poller home_;  // all_, unless lent
};

}  // namespace shardbus::transport
