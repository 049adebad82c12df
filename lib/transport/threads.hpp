// Threads of the library: named, and deaf to the signals that are sent to the process.
#pragma once

#include <pthread.h>
#include <csignal>
#include <string>
#include <thread>
#include <utility>

#include "os/threads.hpp"

namespace shardbus::transport {

// Throws std::system_error if the process can have no more threads.
template <class F>
std::thread start_thread(const char* name, F run) {
  struct RestoreMask {
    sigset_t mask{};
    ~RestoreMask() { pthread_sigmask(SIG_SETMASK, &mask, nullptr); }
  } before;
  sigset_t all;
  sigfillset(&all);
  // If a thread causes a signal that it blocks, the process dies without running its handler.
  for (const int fault : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGSYS, SIGABRT})
    sigdelset(&all, fault);
  pthread_sigmask(SIG_SETMASK, &all, &before.mask);
  return std::thread([name, run = std::move(run)]() mutable {
    os::name_this_thread(name);
    run();
  });
}

}  // namespace shardbus::transport
