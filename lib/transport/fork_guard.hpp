// Stops the nodes and clients that a forked child inherits. It has none of their threads, and it
// shares their sockets with its parent.
#pragma once

#include <unistd.h>

#include <atomic>
#include <memory>
#include <utility>

#include "shardbus/status.hpp"

namespace shardbus::transport {

// Sets its owner's flag in a forked child, so that calls need no check of their own.
// Threads: any.
class ForkGuard {
 public:
  explicit ForkGuard(std::atomic<bool>& stopped);
  ~ForkGuard();
  ForkGuard(const ForkGuard&) = delete;
  ForkGuard& operator=(const ForkGuard&) = delete;

  // If so, the owner's locks may be held for ever.
  [[nodiscard]] bool inherited() const { return inherited_; }
  // What a call to the stopped owner fails with.
  [[nodiscard]] Status stopped_error() const;

  // How many forks have led to this process since it had its first guard.
  static unsigned forks();

 private:
  static void on_child();

  std::atomic<bool>& stopped_;
  bool inherited_ = false;
};

// For objects whose calls are rare enough to check for themselves.
class OwningProcess {
 public:
  [[nodiscard]] bool inherited() const { return id_ != ::getpid(); }

 private:
  pid_t id_ = ::getpid();
};

inline Status inherited_error() {
  return {Errc::stopped,
          "this node or client belongs to the parent process; make a new one after fork()"};
}

// A child never destroys an inherited object, since that would wait for threads that it lacks.
template <class Owner, class... Arguments>
std::shared_ptr<Owner> make_fork_safe(Arguments&&... arguments) {
  return {new Owner(std::forward<Arguments>(arguments)...), [](Owner* owner) {
            if (!owner->inherited()) delete owner;
          }};
}

}  // namespace shardbus::transport
