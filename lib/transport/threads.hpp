// Threads of the library: named, and deaf to signals, which belong to the host process.
#pragma once

#include <pthread.h>
#include <csignal>
#include <string>
#include <thread>
#include <utility>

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
  pthread_sigmask(SIG_SETMASK, &all, &before.mask);
  return std::thread([name, run = std::move(run)]() mutable {
    pthread_setname_np(pthread_self(), name);
    run();
  });
}

}  // namespace shardbus::transport
