// Where a watcher stands. Only nodes look inside it.
#pragma once

#include <cstdint>

namespace shardbus {

struct WatchCursor {
  // Whether the feed has checked the watcher's value against a read that began after it joined.
  [[nodiscard]] bool confirmed() const { return feed != 0 && awaits == 0; }

  std::uint64_t node = 0;
  std::uint64_t feed = 0;    // numbered by that node; 0: none
  std::uint64_t awaits = 0;  // the feed's first read that is late enough for this watcher
  std::uint64_t hash = 0;    // of the value that it has; 0: none yet
};

}  // namespace shardbus
