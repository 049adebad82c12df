#include "transport/fork_guard.hpp"

#include <pthread.h>

#include <mutex>
#include <vector>

namespace shardbus::transport {
namespace {

struct ForkGuards {
  std::mutex mutex;
  std::vector<ForkGuard*> all;
  unsigned forks = 0;  // changes only in a new child, which has one thread
};

// It is never destroyed, because static nodes and clients end while the process exits.
ForkGuards& fork_guards() {
  static auto* const kGuards = new ForkGuards;
  return *kGuards;
}

}  // namespace

ForkGuard::ForkGuard(std::atomic<bool>& stopped) : stopped_(stopped) {
  [[maybe_unused]] static const int kRegistered = ::pthread_atfork(
      [] { fork_guards().mutex.lock(); }, [] { fork_guards().mutex.unlock(); }, on_child);
  const std::lock_guard lock(fork_guards().mutex);
  fork_guards().all.push_back(this);
}

ForkGuard::~ForkGuard() {
  const std::lock_guard lock(fork_guards().mutex);
  std::erase(fork_guards().all, this);
}

unsigned ForkGuard::forks() {
  return fork_guards().forks;
}

void ForkGuard::on_child() {
  ++fork_guards().forks;
  for (ForkGuard* const guard : fork_guards().all) guard->stopped_ = guard->inherited_ = true;
  fork_guards().mutex.unlock();
}

Status ForkGuard::stopped_error() const {
  return inherited_ ? inherited_error() : Status(Errc::stopped);
}

}  // namespace shardbus::transport
