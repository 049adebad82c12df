// Sends asks at a fixed rate, whether or not earlier ones were answered.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

namespace shardbusctl::bench {

struct OpenLoad {
  std::uint64_t asks = 0;
  double rate = 0;  // per second
  // It falls behind the rate instead of having more asks open.
  std::uint64_t in_flight_max = 4096;
};

struct OpenLoadResult {
  double seconds = 0;  // until the last reply, and no less than the schedule
  std::uint64_t errors = 0;
  std::string first_error;
};

// Reports how one ask ended, once, from any thread: with an error text, or "".
using AskEnded = std::function<void(const std::string&)>;

// Calls `ask(number, ended)` on this thread, and returns when all have ended.
OpenLoadResult run_open_load(const OpenLoad& load,
                             const std::function<void(std::uint64_t, AskEnded)>& ask);

}  // namespace shardbusctl::bench
