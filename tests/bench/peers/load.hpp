// The client's half of the workload for the peers written in C++: what to ask next, whether each
// ask was answered once and counted once, and how long it took. README.md says how `run` talks to a
// client.
#pragma once
#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <numeric>
#include <random>
#include <string>
#include <vector>

constexpr std::uint32_t kEntities = 1000;
constexpr std::uint32_t kNodes = 3;  // entity E is on node E % kNodes

// An ask, and with `counter` its ack.
struct Message {
  std::uint32_t ask = 0;  // its number within the run
  std::uint32_t entity = 0;
  std::uint64_t counter = 0;  // asks that the entity has counted
  std::array<char, 24> rest{};
};
static_assert(sizeof(Message) == 40);

[[noreturn]] inline void fail(const std::string& why) {
  std::fprintf(stderr, "%s\n", why.c_str());
  std::exit(1);
}

inline void ready() {
  std::puts("ready");
  std::fflush(stdout);
}

// One run. Used by one thread at a time.
class Load {
 public:
  // `counters`: the highest counter of each entity so far; lives on from run to run.
  Load(std::uint32_t window, std::uint32_t asks, std::vector<std::uint64_t>& counters)
      : window_(window),
        counters_(counters),
        counted_before_(sum()),
        begun_(asks),
        latencies_ns_(asks) {}

  // Fills in the next ask; false while enough are in flight, and when there are no more.
  bool next(Message& message) {
    if (sent_ == begun_.size() || sent_ - acked_ == window_) return false;
    message = {sent_, entity_(random_)};
    begun_[sent_++] = Clock::now();
    return true;
  }

  void acked(const Message& message) {
    if (message.ask >= sent_ || latencies_ns_[message.ask] != 0) fail("an ack that none waits for");
    const auto latency = Clock::now() - begun_[message.ask];
    latencies_ns_[message.ask] = static_cast<std::uint32_t>(std::max<long>(latency.count(), 1));
    auto& counter = counters_[message.entity];
    counter = std::max(counter, message.counter);
    if (++acked_ == begun_.size()) end_ = Clock::now();
  }

  [[nodiscard]] bool ended() const { return acked_ == begun_.size(); }
  [[nodiscard]] std::size_t asks() const { return begun_.size(); }
  // For a run that goes on after its last ack.
  void end_now() { end_ = Clock::now(); }

  // Tells `run` that the timed part is over, then checks the run and prints its figures.
  void report() {
    std::puts("end");
    std::fflush(stdout);
    if (sum() - counted_before_ != acked_) fail("the entities did not count what was acked");
    std::sort(latencies_ns_.begin(), latencies_ns_.end());
    const auto us = [&](std::size_t percent) {
      return latencies_ns_[(latencies_ns_.size() - 1) * percent / 100] / 1e3;
    };
    std::printf("{\"seconds\": %f, \"p50_us\": %.1f, \"p99_us\": %.1f}\n",
                std::chrono::duration<double>(end_ - begun_.front()).count(), us(50), us(99));
    std::fflush(stdout);
  }

 private:
  using Clock = std::chrono::steady_clock;

  [[nodiscard]] std::uint64_t sum() const {
    return std::accumulate(counters_.begin(), counters_.end(), std::uint64_t{0});
  }

  std::uint32_t window_, sent_ = 0, acked_ = 0;
  std::vector<std::uint64_t>& counters_;
  std::uint64_t counted_before_;
  std::vector<Clock::time_point> begun_;
  std::vector<std::uint32_t> latencies_ns_;
  Clock::time_point end_;
  std::minstd_rand random_;
  std::uniform_int_distribution<std::uint32_t> entity_{0, kEntities - 1};
};

// Calls `ask_all(load)` for each run that is asked for.
template <class AskAll>
void serve(AskAll ask_all) {
  std::vector<std::uint64_t> counters(kEntities);
  unsigned window = 0, asks = 0;
  ready();
  while (std::scanf("%u %u", &window, &asks) == 2) {
    Load load(window, asks, counters);
    ask_all(load);
    load.report();
  }
}
