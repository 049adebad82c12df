// Who polls: the reactor's own thread, or one that waits for something which a pass brings.
#include <gtest/gtest.h>

#include <future>
#include <mutex>
#include <thread>
#include <vector>

#include "support/latch.hpp"
#include "transport/reactor.hpp"

namespace shardbus::transport::polling_test {
namespace {

// Input is a signal on a descriptor; it ends whoever waits, in turn.
class Signals final : public PassHooks {
 public:
  void begin_pass(Time) override {}
  bool take(const Outgoing&, milliseconds, ReplyCallback) override { return true; }
  bool full() override { return false; }
  ReadOutcome read(const Ready& ready) override {
    if (std::this_thread::get_id() == watched) {
      ++looks;
      sleeps += ready.all ? 1 : 0;
    }
    if (!ready.has(input.descriptor()) || ready.all) return {};
    input.clear();
    read_on.push_back(std::this_thread::get_id());
    if (!waiting.empty()) {
      waiting.front()->end();
      waiting.erase(waiting.begin());
    } else if (unasked != nullptr) {
      unasked->count_down();
    }
    return {.any = true};
  }
  void end_pass() override {
    if (ends_with_pass != nullptr) std::exchange(ends_with_pass, nullptr)->end();
  }
  bool input_left() override { return false; }
  Time next_deadline() override { return kNever; }

  os::Wakeup input;
  // Within passes:
  std::vector<Waiting*> waiting;
  std::vector<std::thread::id> read_on;
  Waiting* ends_with_pass = nullptr;
  std::thread::id watched;
  int looks = 0;                   // of that thread
  int sleeps = 0;                  // that nothing ended
  test::Latch* unasked = nullptr;  // counts input that nobody waited for
};

class PollingTest : public testing::Test {
 protected:
  PollingTest() {
    reactor_.watch(hooks_.input.descriptor());
    reactor_.start();
  }

  // Waits for the next signal on a thread of its own, which has begun to when this returns.
  std::future<std::thread::id> wait_for_signal() {
    std::promise<void> begun;
    std::future<void> has_begun = begun.get_future();
    auto ended = std::async(std::launch::async, [this, begun = std::move(begun)]() mutable {
      Waiting waiting;
      reactor_.start_and_wait(waiting, [&] {
        reactor_.run([&] {
          hooks_.waiting.push_back(&waiting);
          begun.set_value();
        });
      });
      return std::this_thread::get_id();
    });
    has_begun.wait();
    return ended;
  }

  Signals hooks_;
  Reactor reactor_{hooks_, "sb-test", 0};
};

TEST_F(PollingTest, AThreadThatWaitsReadsItsReplyItself) {
  // The reactor's thread may be in a pass as the first ones come: then it goes on polling.
  for (bool itself = false; !itself;) {
    auto waits = wait_for_signal();
    hooks_.input.signal();
    const std::thread::id id = waits.get();
    reactor_.run_exclusively([&] { itself = hooks_.read_on.back() == id; });
  }
}

TEST_F(PollingTest, InputAfterThatIsReadWithoutAnybodyWaiting) {
  for (int round = 0; round < 100; ++round) {
    auto waits = wait_for_signal();
    hooks_.input.signal();
    waits.wait();
    test::Latch unasked(1);
    reactor_.run_exclusively([&] { hooks_.unasked = &unasked; });
    hooks_.input.signal();
    unasked.wait();
  }
  EXPECT_EQ(reactor_.net_catches(), 0U);
}

TEST_F(PollingTest, OneOfManyPollsForAllAndLeavesNobodyBehind) {
  for (int round = 0; round < 50; ++round) {
    std::vector<std::future<std::thread::id>> all;
    for (int i = 0; i < 4; ++i) all.push_back(wait_for_signal());
    for (auto& waits : all) {
      std::size_t before = 0;
      reactor_.run_exclusively([&] { before = hooks_.read_on.size(); });
      hooks_.input.signal();
      for (std::size_t now = before; now == before;) {
        reactor_.run_exclusively([&] { now = hooks_.read_on.size(); });
      }
      waits.wait();
    }
  }
}

TEST_F(PollingTest, AnEndThatAnotherThreadBringsWakesThePoller) {
  for (int round = 0; round < 100; ++round) {
    auto waits = wait_for_signal();
    reactor_.run_and_wait([&] {
      hooks_.waiting.front()->end();
      hooks_.waiting.clear();
    });
    waits.wait();
  }
}

TEST_F(PollingTest, WorkForThePollerReachesTheThreadThatTookItsPlace) {
  auto waits = wait_for_signal();
  test::Latch ran(8);
  std::vector<std::thread> others;
  for (int i = 0; i < 8; ++i) {
    others.emplace_back([&] { reactor_.run([&] { ran.count_down(); }); });
  }
  ran.wait();
  for (std::thread& other : others) other.join();
  hooks_.input.signal();
  waits.wait();
}

TEST_F(PollingTest, WhatHasEndedAtOnceIsNotWaitedFor) {
  Waiting waiting;
  reactor_.start_and_wait(waiting, [&] { waiting.end(); });
}

// The thread slept until something else came, up to 50 ms.
TEST_F(PollingTest, WhatEndsWithThePassThatBeganItIsNotWaitedFor) {
  reactor_.run_exclusively([this, id = std::this_thread::get_id()] { hooks_.watched = id; });
  while (hooks_.looks == 0) {  // until it is the poller in the end
    Waiting waiting;
    reactor_.start_and_wait(waiting,
                            [&] { reactor_.run([&] { hooks_.ends_with_pass = &waiting; }); });
  }
  EXPECT_EQ(hooks_.sleeps, 0);
}

TEST_F(PollingTest, TheReactorStopsWhileAnotherThreadPolls) {
  auto waits = wait_for_signal();
  reactor_.stop();
  reactor_.run_exclusively([&] { hooks_.waiting.front()->end(); });
  waits.wait();
}

}  // namespace
}  // namespace shardbus::transport::polling_test
