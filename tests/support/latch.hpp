// A latch whose ordering ThreadSanitizer can see.
#pragma once

#include <latch>

namespace shardbus::test {

// std::latch::wait may do its last load inside libstdc++, which is not instrumented. The sanitizer
// then reports a race on what the latch guards.
class Latch {
 public:
  explicit Latch(std::ptrdiff_t count) : latch_(count) {}

  void count_down() { latch_.count_down(); }
  void wait() const {
    while (!latch_.try_wait()) latch_.wait();
  }

 private:
  std::latch latch_;
};

}  // namespace shardbus::test
