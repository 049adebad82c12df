// Lets a benchmark remove its data when it is interrupted.
#pragma once

#include <atomic>
#include <csignal>

#include "ctl/session.hpp"

namespace shardbusctl::bench {

inline std::atomic<bool> interrupted = false;

inline void defer_interrupts() {
  for (const int number : {SIGINT, SIGTERM, SIGHUP})
    (void)std::signal(number, [](int) { interrupted = true; });
}

inline void fail_if_interrupted() {
  if (interrupted) fail(Exit::failed, "interrupted");
}

}  // namespace shardbusctl::bench
