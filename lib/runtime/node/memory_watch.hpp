// Compares the process's resident memory with NodeLimits::max_memory_bytes.
#pragma once

#include <atomic>
#include <cstdint>

#include "base/time.hpp"
#include "observe/log.hpp"
#include "runtime/shared/memory_use.hpp"

namespace shardbus::runtime {

class MemoryWatch {
 public:
  // `limit`: in bytes; 0 is none.
  MemoryWatch(std::uint64_t limit, observe::Log& log) : limit_(limit), log_(log) {}

  // From one thread. True: `full` has changed.
  bool poll(Time now);
  // For any thread.
  [[nodiscard]] const std::atomic<bool>& full() const { return full_; }
  [[nodiscard]] const std::atomic<MemoryUse>& use() const { return use_; }

 private:
  const std::uint64_t limit_;
  observe::Log& log_;
  Time next_look_{};
  Time next_trim_{};
  std::atomic<bool> full_{false};
  std::atomic<MemoryUse> use_{MemoryUse::low};
};

}  // namespace shardbus::runtime
