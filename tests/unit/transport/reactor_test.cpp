// The reactor's inbox: its bound, and what happens to work that meets the end.
#include "transport/reactor.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <thread>

#include "support/latch.hpp"

namespace shardbus::transport {
namespace {

class NoHooks final : public PassHooks {
 public:
  void begin_pass(Time) override { ++passes; }
  bool take(const Outgoing& message, milliseconds, ReplyCallback) override {
    taken.push_back(std::string(message.type) + " " + std::string(message.id) + " " +
                    std::string(message.method) + " " + std::string(message.payload));
    return !is_full;
  }
  bool full() override { return is_full; }
  ReadOutcome read(const Ready&) override { return {false, endless, held}; }
  void end_pass() override {}
  bool input_left() override { return false; }
  Time next_deadline() override { return kNever; }
  int passes = 0;
  std::vector<std::string> taken;  // within passes
  bool endless = false;            // there is always more to read
  std::atomic<bool> held = false;
  std::atomic<bool> is_full = false;
};

class ReactorTest : public testing::Test {
 protected:
  ReactorTest() { reactor_.start(); }

  // Runs `work` while another thread is in a pass.
  template <class Work>
  void while_busy(Work work) {
    test::Latch busy(1);
    test::Latch done(1);
    std::thread other([&] {
      reactor_.run_and_wait([&] {
        busy.count_down();
        done.wait();
      });
    });
    busy.wait();
    work();
    done.count_down();
    other.join();
  }

  bool leave(std::string_view method, std::string_view payload) {
    ReplyCallback nobody;
    return reactor_.leave_message({"type", "id", method, payload}, {}, nobody);
  }

  NoHooks hooks_;
  Reactor reactor_{hooks_, "sb-test", 0};
};

// Its caller would have gone on, and nobody heard of what found no room.
TEST_F(ReactorTest, ATellIsRefusedWhileWhatItWouldWaitInIsFull) {
  hooks_.is_full = true;
  while_busy([&] { EXPECT_TRUE(leave("first", "")) << "nobody knows yet"; });
  reactor_.run_and_wait([] {});
  while_busy([&] {
    EXPECT_FALSE(leave("second", ""));
    ReplyCallback done = [](const ReplyView&) {};
    EXPECT_TRUE(reactor_.leave_message({"type", "id", "ask", ""}, milliseconds(1), done))
        << "it will hear";
  });
  hooks_.is_full = false;
  reactor_.run_and_wait([] {});
  while_busy([&] { EXPECT_TRUE(leave("third", "")); });
  reactor_.run_and_wait([] {});
  EXPECT_THAT(hooks_.taken,
              testing::ElementsAre("type id first ", "type id ask ", "type id third "));
}

TEST_F(ReactorTest, TheInboxIsBoundedInNumber) {
  std::atomic<std::size_t> ran = 0;
  while_busy([&] {
    while (leave("m", "")) {
    }
    EXPECT_EQ(reactor_.inbox_depth(), Inbox::kMax);
    reactor_.run([&] { ++ran; });  // the library's own work is taken all the same
  });
  reactor_.run_and_wait([] {});
  EXPECT_EQ(hooks_.taken.size(), Inbox::kMax);
  EXPECT_EQ(ran, 1U);
  EXPECT_TRUE(leave("m", ""));
}

TEST_F(ReactorTest, TheInboxIsBoundedInBytes) {
  const std::string payload(1U << 20, 'x');
  while_busy([&] {
    while (leave("m", payload)) {
    }
    EXPECT_EQ(reactor_.inbox_depth(), 64U);
  });
  reactor_.run_and_wait([] {});
  EXPECT_EQ(hooks_.taken.size(), 64U);
}

TEST_F(ReactorTest, WhatIsLeftComesWholeAndInOrder) {
  const std::string large(5000, 'l');  // copied on its own
  while_busy([&] {
    EXPECT_TRUE(leave("first", "small"));
    EXPECT_TRUE(leave("second", large));
    reactor_.run([this] { hooks_.taken.emplace_back("work"); });
    EXPECT_TRUE(leave("third", ""));
  });
  reactor_.run_and_wait([] {});
  EXPECT_THAT(hooks_.taken, testing::ElementsAre("type id first small", "type id second " + large,
                                                 "work", "type id third "));
}

TEST_F(ReactorTest, WhoIsRefusedKeepsItsCallback) {
  int called = 0;
  ReplyCallback done = [&](const ReplyView&) { ++called; };
  while_busy([&] {
    while (leave("m", "")) {
    }
    EXPECT_FALSE(reactor_.leave_message({"type", "id", "m", {}}, milliseconds(1), done));
  });
  ASSERT_TRUE(done);
  done({});
  EXPECT_EQ(called, 1);
}

// Each ask of a burst left in a frame of its own, and at 400,000 asks per second from one thread
// the queue in front of the cluster grew.
TEST_F(ReactorTest, WhatComesFasterThanThePollerTurnsIsLeftToIt) {
  reactor_.stop();  // so that it has no more turns
  for (std::uint32_t i = 0; i < Reactor::kPassesMax; ++i) EXPECT_TRUE(reactor_.try_pass());
  EXPECT_FALSE(reactor_.try_pass());
  bool ran = false;
  reactor_.run([&] { ran = true; });
  EXPECT_TRUE(ran);
}

TEST_F(ReactorTest, WorkIsStillRunWhileNothingMayBeRead) {
  hooks_.held = true;
  reactor_.run_and_wait([] {});
  bool ran = false;
  while_busy([&] { reactor_.run([&] { ran = true; }); });
  reactor_.run_and_wait([] {});
  EXPECT_TRUE(ran);
}

// A thread that found another one in a pass left its work in the inbox, and nobody came for it.
TEST_F(ReactorTest, WorkThatComesAfterTheEndRunsOnTheThreadThatBringsIt) {
  reactor_.stop();
  std::thread::id ran_on;
  std::thread late;
  std::thread::id late_id;
  while_busy([&] {
    late = std::thread([&] { reactor_.run([&] { ran_on = std::this_thread::get_id(); }); });
    late_id = late.get_id();
    while (reactor_.inbox_depth() == 0) std::this_thread::yield();
  });
  late.join();
  EXPECT_EQ(ran_on, late_id);
}

TEST_F(ReactorTest, WorkLeftAtTheEndMayBringMore) {
  reactor_.stop();
  bool ran = false;
  reactor_.run_exclusively([&] { reactor_.run([&] { ran = true; }); });
  EXPECT_TRUE(ran);
}

TEST_F(ReactorTest, EndlessInputDoesNotKeepItFromStopping) {
  reactor_.run_and_wait([&] { hooks_.endless = true; });
  reactor_.stop();
}

}  // namespace
}  // namespace shardbus::transport
