// Lets one thread run on the core of another.
//
// A wake-up across cores costs more than the rest of a message's path, so the ZeroMQ I/O thread
// follows its poller while FollowPolicy allows it. Only that thread is confined. When it is
// released, it gets the main thread's mask, which reflects a later `taskset`; or its own first
// mask if the main thread is pinned.
#pragma once

#include <atomic>
#include <string>

#include "os/cores.hpp"
#include "transport/follow_policy.hpp"

namespace shardbus::transport {

class Follower {
 public:
  // `thread`: id of the thread to be moved; 0 turns following off.
  explicit Follower(int thread);
  ~Follower();
  Follower(const Follower&) = delete;
  Follower& operator=(const Follower&) = delete;

  // Call after each turn of the poller. Makes a system call only if the thread has to move.
  void follow();
  // Why following went off; empty while it works. Safe from any thread.
  [[nodiscard]] std::string trouble() const { return failed_.load() ? trouble_ : std::string(); }

 private:
  int thread_;
  os::CoreSet first_mask_;
  FollowPolicy policy_;
  int core_ = FollowPolicy::kAnyCore;
  bool active_ = false;
  std::string trouble_;  // written once, before failed_
  std::atomic<bool> failed_{false};
};

}  // namespace shardbus::transport
