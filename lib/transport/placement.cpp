#include "transport/placement.hpp"

#include <sched.h>
#include <unistd.h>
#include <cerrno>
#include <cstring>

namespace shardbus::transport {

Follower::Follower(int thread) : thread_(thread) {
  if (thread == 0 || sched_getaffinity(thread, sizeof first_mask_, &first_mask_) != 0) return;
  active_ = CPU_COUNT(&first_mask_) > 1;
}

Follower::~Follower() = default;

void Follower::follow() {
  if (!active_) return;
  const int current = sched_getcpu();
  if (current < 0) return;
  const int core = policy_.after_turn(current);
  if (core == core_) return;
  cpu_set_t mask;
  CPU_ZERO(&mask);
  if (core != FollowPolicy::kAnyCore) {
    CPU_SET(static_cast<unsigned>(core), &mask);
  } else if (sched_getaffinity(getpid(), sizeof mask, &mask) != 0 || CPU_COUNT(&mask) < 2) {
    mask = first_mask_;
  }
  if (sched_setaffinity(thread_, sizeof mask, &mask) == 0) {
    core_ = core;
    return;
  }
  active_ = false;
  trouble_ = std::string("cannot move the I/O thread: ") + std::strerror(errno);
  failed_ = true;
}

}  // namespace shardbus::transport
