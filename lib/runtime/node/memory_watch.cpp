#include "runtime/node/memory_watch.hpp"

#include <algorithm>
#include <optional>

#include "os/process.hpp"
#include "transport/now.hpp"

namespace shardbus::runtime {

bool MemoryWatch::poll(Time now) {
  if (limit_ == 0 || now < next_look_) return false;
  next_look_ = now + milliseconds(20);
  // Freed memory stays resident until then, and would keep the node at its limit for ever. This
  // thread also sends the heartbeats, so trimming gets a small share of its time.
  if (use_ == MemoryUse::critical && now >= next_trim_) {
    os::trim_heap();
    next_trim_ = now + std::max<Duration>(milliseconds(250), 20 * (transport::now() - now));
  }
  const std::optional<std::uint64_t> used = os::resident_bytes();
  if (!used) return false;
  if (*used > limit_ / 10 * 9) {
    use_ = MemoryUse::critical;
  } else {
    use_ = *used > limit_ / 10 * 8 ? MemoryUse::tight : MemoryUse::low;
  }
  const bool full = *used > (full_ ? limit_ - limit_ / 20 : limit_);
  if (full_.exchange(full) == full) return false;
  log_.write(full ? LogLevel::warn : LogLevel::info, "limits.memory",
             "resident=" + std::to_string(*used) + " limit=" + std::to_string(limit_) +
                 (full ? "; asks of clients are refused and their tells paused; passivate "
                         "entities, add nodes, or raise max_memory_bytes"
                       : "; clients are served again"));
  return true;
}

}  // namespace shardbus::runtime
