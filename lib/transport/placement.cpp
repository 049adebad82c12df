#include "transport/placement.hpp"

#include <unistd.h>
#include <cerrno>
#include <cstring>

namespace shardbus::transport {

Follower::Follower(int thread) : thread_(thread) {
  if (thread == 0) return;
  first_mask_ = os::CoreSet::of_thread(thread);
  active_ = first_mask_.size() > 1;
}

Follower::~Follower() = default;

void Follower::follow() {
  if (!active_) return;
  const int current = os::current_core();
  if (current < 0) return;
  const int core = policy_.after_turn(current);
  if (core == core_) return;
  const bool released = core == FollowPolicy::kAnyCore;
  os::CoreSet mask = released ? os::CoreSet::of_thread(getpid()) : os::CoreSet::only(core);
  if (released && mask.size() < 2) mask = first_mask_;
  if (mask.confine(thread_)) {
    core_ = core;
    return;
  }
  active_ = false;
  trouble_ = std::string("cannot move the I/O thread: ") + std::strerror(errno);
  failed_ = true;
}

}  // namespace shardbus::transport
