// How busy a set of threads is.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/time.hpp"

namespace shardbus::runtime {

struct PoolUse {
  std::string_view name;  // static
  std::uint64_t threads = 0;
  std::uint64_t busy = 0;
  std::uint64_t queued = 0;
  Duration busy_time{};  // of all threads together
};

// Adds up busy time, including that of jobs that are still running.
class BusyTime {
 public:
  void set(Time now, std::uint64_t busy) {
    total_ = until(now);
    since_ = now;
    busy_ = static_cast<Duration::rep>(busy);
  }
  [[nodiscard]] Duration until(Time now) const { return total_ + (now - since_) * busy_; }

 private:
  Duration total_{};
  Time since_{};
  Duration::rep busy_ = 0;
};

}  // namespace shardbus::runtime
