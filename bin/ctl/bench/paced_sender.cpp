#include <algorithm>
#include <cmath>
#include <thread>
#include <utility>

#include "ctl/bench/sender.hpp"
#include "os/threads.hpp"

namespace shardbusctl::bench {
namespace {

// Above this rate a thread that woke up for each ask would need a core for itself: it wakes up as
// the system likes, every 60 us or so, and sends all that is due.
constexpr double kEachAlone = 20'000;
// What is due beyond this many in flight waits here, and its time runs on.
constexpr std::uint64_t kInFlightMax = 32'768;
constexpr std::uint64_t kBetweenClocks = 256;  // asks that are late may share a look at the clock

class PacedSender final : public Sender {
 public:
  PacedSender(std::shared_ptr<shardbus::Messenger> via, SenderOptions options, Pace pace)
      : Sender(std::move(via), std::move(options)),
        pace_(pace),
        gaps_(this->options().sender + 1000) {}

 private:
  void begin() override {
    open_ = left();
    thread_ = std::jthread([this, count = left()] { run(count); });
  }

  void run(std::uint64_t count) {
    if (pace_.rate < kEachAlone) shardbus::os::sharpen_timers();
    const auto start = steady_clock::now();
    const auto over = start + std::chrono::nanoseconds(
                                  std::llround(static_cast<double>(count) * 1e9 / pace_.rate));
    auto now = start;
    double due_ns = 0;
    std::uint64_t sent = 0;
    for (; sent < count && left() > 0; ++sent) {
      due_ns += gap_ns();
      const auto due = start + std::chrono::nanoseconds(static_cast<std::int64_t>(due_ns));
      if (due > now || sent % kBetweenClocks == 0 || sent - ended() >= kInFlightMax)
        now = wait(due, sent);
      if (now > over && now - due > pace_.late_max) break;
      tally_.late_ns.add(static_cast<std::uint64_t>((now - due).count()));
      send(due);
    }
    if (sent < count) end(count - sent);
  }

  // Until the ask is due and fits. Gives the time then.
  steady_clock::time_point wait(steady_clock::time_point due, std::uint64_t sent) {
    constexpr std::chrono::microseconds kBetweenLooks{50};
    while (sent - ended() >= kInFlightMax) std::this_thread::sleep_for(kBetweenLooks);
    std::this_thread::sleep_until(due);
    return std::max(due, steady_clock::now());
  }

  double gap_ns() {
    const double mean = 1e9 / pace_.rate;
    if (!pace_.poisson) return mean;
    // In (0, 1], as the logarithm of 0 is none.
    const double drawn = (static_cast<double>(gaps_.next() >> 11) + 1) / 9007199254740992.0;
    return -std::log(drawn) * mean;
  }

  void send(steady_clock::time_point due) {
    const Sent sent = next();
    ++tally_.asks;
    via().ask(message(sent), kAskTimeout, [this, sent, due](const shardbus::ReplyView& reply) {
      tally_.latency_ns.add(static_cast<std::uint64_t>((steady_clock::now() - due).count()));
      check(sent, reply);
      note_ended(1);
      end(1);
    });
  }

  // The thread and the callbacks both come here, and who ends the last ones finishes.
  void end(std::uint64_t asks) {
    if (open_.fetch_sub(asks) == asks) finish();
  }

  Pace pace_;
  Random gaps_;
  alignas(kOwnLine) std::atomic<std::uint64_t> open_{0};  // planned, and not ended
  std::jthread thread_;
};

}  // namespace

std::unique_ptr<Sender> make_paced_sender(std::shared_ptr<shardbus::Messenger> via,
                                          SenderOptions options, Pace pace) {
  return std::make_unique<PacedSender>(std::move(via), std::move(options), pace);
}

}  // namespace shardbusctl::bench
