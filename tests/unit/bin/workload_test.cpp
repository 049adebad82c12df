// The load of `bench failover`, when the dead broker's client is left with unsent asks.
#include <gtest/gtest.h>

#include <condition_variable>
#include <deque>
#include <memory>
#include <mutex>
#include <stop_token>
#include <thread>
#include <utility>
#include <vector>

#include "demo/workload.hpp"

namespace workload_test {
namespace {

using namespace std::chrono_literals;
using shardbus::Errc;

// Keeps asks open until the test ends them.
class Buffering final : public shardbus::Messenger {
 public:
  shardbus::Status tell(const shardbus::Outgoing&) override { return {}; }
  void ask(const shardbus::Outgoing&, shardbus::milliseconds,
           shardbus::ReplyCallback done) override {
    const std::lock_guard lock(mutex_);
    open_.push_back(std::move(done));
    changed_.notify_all();
  }
  shardbus::Result<std::string> ask_and_wait(const shardbus::Outgoing&,
                                             shardbus::milliseconds) override {
    return shardbus::Status(Errc::invalid_argument);
  }
  shardbus::Status answer(const shardbus::ReplyAddress&, const shardbus::ReplyView&) override {
    return {};
  }

  // Waits for an open ask, ends all that are open, and returns their number.
  std::size_t end_all(Errc code, const std::stop_token& stop = {}) {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, stop, [this] { return !open_.empty(); });
    auto ending = std::exchange(open_, {});
    lock.unlock();
    for (auto& done : ending) done({code, {}, {}});
    return ending.size();
  }

 private:
  std::mutex mutex_;
  std::condition_variable_any changed_;
  std::deque<shardbus::ReplyCallback> open_;
};

TEST(FailoverWorkload, RepeatsUnsentAsksInsteadOfWaitingForTheirDeadline) {
  constexpr std::uint32_t kWindow = 3;
  const auto dead = std::make_shared<Buffering>();
  const auto alive = std::make_shared<Buffering>();
  const shardbus_demo::Kind kind{"counter", "add", "get"};
  std::vector<shardbus_demo::Entity> entities(10, {.kind = &kind, .id = "e"});
  shardbus_demo::Workload workload({{"dead", dead}, {"alive", alive}}, entities, kWindow);
  workload.will_die("dead", 0);
  std::jthread broker;
  std::size_t unsent = 0;
  const shardbus_demo::Report report = workload.run(1s, 60s, [&](std::uint64_t) {
    if (broker.joinable()) return;
    workload.kill_is_sent();
    workload.death_is_confirmed(alive, [&] { unsent = dead->end_all(Errc::stopped); });
    broker = std::jthread([&](const std::stop_token& stop) {
      while (!stop.stop_requested()) alive->end_all(Errc::ok, stop);
    });
  });
  EXPECT_EQ(unsent, kWindow);
  EXPECT_EQ(report.never_answered, 0U);
  EXPECT_EQ(report.in_flight.at("reply").count, 2 * kWindow);
  for (const auto& lane : report.lanes) EXPECT_EQ(lane.replies, lane.asks) << lane.name;
}

}  // namespace
}  // namespace workload_test
