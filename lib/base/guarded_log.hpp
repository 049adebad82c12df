// Keeps the exceptions of an application's log sink away from the library's threads.
#pragma once

#include <cstdio>

#include "shardbus/options.hpp"

namespace shardbus {

// A line that `sink` throws on is reported on stderr, by its event. An empty sink stays empty.
inline LogSink guarded_log(LogSink sink) {
  if (!sink) return {};
  return [sink = std::move(sink)](LogLevel level, std::string_view event, std::string_view text) {
    try {
      sink(level, event, text);
    } catch (...) {
      (void)std::fprintf(
          stderr, "shardbus: the log sink threw, and lost a line of %.*s; catch its exceptions\n",
          static_cast<int>(event.size()), event.data());
    }
  };
}

}  // namespace shardbus
