#include "ctl/bench/hotkey/open_load.hpp"

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <thread>

namespace shardbusctl::bench {

OpenLoadResult run_open_load(const OpenLoad& load,
                             const std::function<void(std::uint64_t, AskEnded)>& ask) {
  using Clock = std::chrono::steady_clock;
  std::mutex mutex;  // guards `open` and `result`
  std::condition_variable changed;
  std::uint64_t open = 0;
  OpenLoadResult result;
  const auto ended = [&](const std::string& error) {
    const std::lock_guard lock(mutex);
    if (!error.empty() && result.errors++ == 0) result.first_error = error;
    --open;
    changed.notify_one();
  };
  const Clock::time_point begin = Clock::now();
  const auto due = [&](std::uint64_t number) {
    const std::chrono::duration<double> offset(static_cast<double>(number) / load.rate);
    return begin + std::chrono::floor<std::chrono::milliseconds>(offset);
  };
  for (std::uint64_t number = 0; number < load.asks; ++number) {
    std::this_thread::sleep_until(due(number));
    {
      std::unique_lock lock(mutex);
      changed.wait(lock, [&] { return open < load.in_flight_max; });
      ++open;
    }
    ask(number, std::cref(ended));
  }
  std::this_thread::sleep_until(due(load.asks));
  std::unique_lock lock(mutex);
  changed.wait(lock, [&] { return open == 0; });
  result.seconds = std::chrono::duration<double>(Clock::now() - begin).count();
  return result;
}

}  // namespace shardbusctl::bench
