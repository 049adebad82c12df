// What libzmq calls to accept a connection: a program's functions come before those of libraries.
//
// At a Unix socket libzmq 4.3.4 ends the process when it has no descriptor or memory left, but
// waits when the machine has no descriptor left (ipc_listener.cpp). So that is all it ever hears
// here.
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <mutex>

#include "os/descriptors.hpp"

namespace {

// A connection that cannot be accepted keeps its listener readable, and libzmq would spin. One
// descriptor is kept in reserve to accept and close such connections.
class SpareDescriptor {
 public:
  void reserve() {
    const std::lock_guard lock(mutex_);
    if (descriptor_ < 0) descriptor_ = shardbus::os::open_placeholder();
  }

  // False: there is no spare, or another thread took its place.
  bool refuse_connection(int listener) {
    const std::lock_guard lock(mutex_);
    if (descriptor_ < 0) return false;
    ::close(descriptor_);
    const int refused = shardbus::os::system_accept(listener, nullptr, nullptr, SOCK_CLOEXEC);
    if (refused >= 0) ::close(refused);
    descriptor_ = shardbus::os::open_placeholder();
    return refused >= 0;
  }

 private:
  std::mutex mutex_;
  int descriptor_ = -1;
};

}  // namespace

extern "C" __attribute__((visibility("default"))) int accept4(int listener, sockaddr* address,
                                                              socklen_t* size, int flags) {
  static SpareDescriptor spare;
  spare.reserve();
  const int accepted = shardbus::os::system_accept(listener, address, size, flags);
  const bool exhausted = errno == EMFILE || errno == ENFILE || errno == ENOMEM || errno == ENOBUFS;
  if (accepted >= 0 || !exhausted) return accepted;
  if (!spare.refuse_connection(listener)) ::usleep(2000);
  errno = ENFILE;
  return -1;
}
