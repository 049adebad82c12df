#include "daemon/hangups.hpp"

#include <pthread.h>

#include <csignal>
#include <utility>

namespace shardbusd {
namespace {

sigset_t hangup_set() {
  sigset_t set;
  sigemptyset(&set);
  sigaddset(&set, SIGHUP);
  return set;
}

}  // namespace

void block_hangups() {
  const sigset_t set = hangup_set();
  ::pthread_sigmask(SIG_BLOCK, &set, nullptr);
}

Hangups::Hangups(std::function<void()> reload)
    : thread_([this, reload = std::move(reload)] {
        const sigset_t set = hangup_set();
        for (int signal = 0; ::sigwait(&set, &signal) == 0 && !ended_;) reload();
      }) {}

Hangups::~Hangups() {
  ended_ = true;
  ::pthread_kill(thread_.native_handle(), SIGHUP);
  thread_.join();
}

}  // namespace shardbusd
