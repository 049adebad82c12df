// Wakes a thread that sleeps in poll: an eventfd.
#pragma once

#include <sys/eventfd.h>
#include <unistd.h>
#include <cstdint>

namespace shardbus::os {

// Its descriptor is readable from a signal until the next clear. No call blocks.
class Wakeup {
 public:
  Wakeup() : descriptor_(::eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC)) {}
  ~Wakeup() { ::close(descriptor_); }
  Wakeup(const Wakeup&) = delete;
  Wakeup& operator=(const Wakeup&) = delete;

  // Safe from any thread.
  void signal() const {
    const std::uint64_t one = 1;
    (void)!::write(descriptor_, &one, sizeof one);
  }
  // Call it whenever poll says that the descriptor is readable.
  void clear() const {
    std::uint64_t value = 0;
    (void)!::read(descriptor_, &value, sizeof value);
  }
  // Negative if none was free.
  [[nodiscard]] int descriptor() const { return descriptor_; }

 private:
  int descriptor_;
};

}  // namespace shardbus::os
