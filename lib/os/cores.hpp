// Which cores a thread runs on. Threads are named by their kernel ids (os/threads.hpp).
#pragma once

#include <sched.h>

namespace shardbus::os {

// The core of the calling thread, or -1.
inline int current_core() {
  return ::sched_getcpu();
}

// A value: it affects a thread only through `confine`.
class CoreSet {
 public:
  static CoreSet only(int core) {
    CoreSet cores;
    CPU_SET(static_cast<unsigned>(core), &cores.mask_);
    return cores;
  }
  // The cores that a thread may use; empty if they cannot be read.
  static CoreSet of_thread(int thread) {
    CoreSet cores;
    return ::sched_getaffinity(thread, sizeof cores.mask_, &cores.mask_) == 0 ? cores : CoreSet();
  }

  [[nodiscard]] int size() const { return CPU_COUNT(&mask_); }
  // Returns false and sets errno if the thread may not be moved.
  [[nodiscard]] bool confine(int thread) const {
    return ::sched_setaffinity(thread, sizeof mask_, &mask_) == 0;
  }

 private:
  cpu_set_t mask_{};
};

}  // namespace shardbus::os
