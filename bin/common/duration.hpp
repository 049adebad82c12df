// Durations as people write them on a command line.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>

namespace shardbus_tools {

using std::chrono::milliseconds;

// One or more parts NUMBER UNIT, with optional spaces: "200ms", "1.5 s", "1h 30m". The units are
// ms, s, m, h and d, in any case. Rounds up to whole milliseconds, as 0 often means "never".
// Anything else, and what no clock can hold, is nothing.
std::optional<milliseconds> parse_duration(std::string_view text);
// In seconds if that is exact, else in milliseconds.
std::string format_duration(milliseconds duration);

}  // namespace shardbus_tools
