#include "runtime/driver/shutdown.hpp"

#include "../data/plane_fixture.hpp"

namespace shardbus::runtime {
namespace {

// Node A shuts down; node B owns the shards.
class ShutdownTest : public TwoPlanesTest {
 protected:
  ShutdownTest() {
    connect();
    b_owns();
  }
  void b_sees_the_leave() {
    pass(b_, [&] { b_.plane->cluster().part_from(key_of(1)); });
  }
  // Returns how long it took.
  Duration run_until(Shutdown& shutdown, bool (Shutdown::*reached)() const, bool network = true) {
    const Time begin = now_;
    while (!(shutdown.*reached)() && now_ < begin + 10s) {
      later(Shutdown::kStepInterval);
      pass(a_, [&] { shutdown.step(now_, *a_.plane); });
      if (network) exchange();
    }
    return now_ - begin;
  }
};

TEST_F(ShutdownTest, EndsOnceThePeerHasConfirmed) {
  Shutdown shutdown(now_);
  b_sees_the_leave();
  EXPECT_LT(run_until(shutdown, &Shutdown::done), 500ms);
  EXPECT_EQ(shutdown.problem(), "");
}

TEST_F(ShutdownTest, WaitsTwoSecondsForItsOwnAsks) {
  Outcome outcome;
  ask_a(outcome, "silence", 60s);
  Shutdown shutdown(now_);
  b_sees_the_leave();
  EXPECT_EQ(run_until(shutdown, &Shutdown::closed), 2s);
  EXPECT_EQ(shutdown.problem(), "");
}

TEST_F(ShutdownTest, GivesTheLastRepliesTimeToReachClients) {
  std::string hello;
  wire::encode(hello, wire::Hello{});
  pass(a_, [&] { a_.plane->front().on_frame(1, false, hello); });
  Shutdown shutdown(now_);
  b_sees_the_leave();
  run_until(shutdown, &Shutdown::closed);
  EXPECT_EQ(Envelopes(a_.wire.front[1]).of(wire::Kind::goodbye).size(), 1U);
  EXPECT_GE(run_until(shutdown, &Shutdown::done), 50ms);
  EXPECT_EQ(shutdown.problem(), "");
}

// A client would spend new credit on the tells that it has kept back, and they would be lost.
TEST_F(ShutdownTest, GrantsNoCreditOnceItCanPassNothingOn) {
  std::string hello;
  wire::encode(hello, wire::Hello{});
  pass(a_, [&] { a_.plane->front().on_frame(1, false, hello); });
  const auto grants_after_half_a_window = [&] {
    wire::Message message;
    message.kind = wire::Kind::tell;
    message.type = "echo";
    message.id = "id";
    message.method = "say";
    std::string tell;
    wire::encode(tell, message);
    a_.wire.front.clear();
    pass(a_, [&] {
      for (std::uint32_t i = 0; i < DataConfig{}.client_credit / 2; ++i) {
        a_.plane->front().on_frame(1, false, tell);
      }
    });
    exchange();
    return Envelopes(a_.wire.front[1]).of(wire::Kind::credit).size();
  };
  Shutdown shutdown(now_);
  pass(a_, [&] { shutdown.step(now_, *a_.plane); });
  EXPECT_EQ(grants_after_half_a_window(), 1U);
  b_sees_the_leave();
  run_until(shutdown, &Shutdown::closed);
  EXPECT_EQ(grants_after_half_a_window(), 0U);
}

TEST_F(ShutdownTest, TellsSmartClientsTheNewOwners) {
  wire::Hello hello;
  hello.wants_table = true;
  std::string frame;
  wire::encode(frame, hello);
  pass(a_, [&] { a_.plane->front().on_frame(1, false, frame); });
  a_.wire.front.clear();
  Shutdown shutdown(now_);
  pass(a_, [&] { shutdown.step(now_, *a_.plane); });
  EXPECT_EQ(Envelopes(a_.wire.front[1]).of(wire::Kind::table).size(), 1U);
}

TEST_F(ShutdownTest, StopsDrainingAtTheDeadline) {
  Shutdown shutdown(now_, now_ + 300ms);
  EXPECT_EQ(run_until(shutdown, &Shutdown::closed), 300ms);
  EXPECT_LT(run_until(shutdown, &Shutdown::done), 10ms);
  EXPECT_TRUE(shutdown.problem().starts_with("asks or tells")) << shutdown.problem();
}

TEST_F(ShutdownTest, WaitsForItsOwnWorkUntilTheDeadline) {
  const Time deadline = now_ + 20s;
  Shutdown shutdown(now_, deadline);
  while (!shutdown.closed() && now_ <= deadline) {
    later(100ms);
    pass(a_, [&] { shutdown.step(now_, *a_.plane, true); });
  }
  EXPECT_EQ(now_, deadline);
}

TEST_F(ShutdownTest, ReportsAnUnconfirmedGoodbye) {
  Shutdown shutdown(now_, now_ + 1s);
  b_sees_the_leave();
  const Duration draining = run_until(shutdown, &Shutdown::closed);
  EXPECT_EQ(draining + run_until(shutdown, &Shutdown::done, false), 1s);
  EXPECT_TRUE(shutdown.problem().starts_with("a node did not")) << shutdown.problem();
}

}  // namespace
}  // namespace shardbus::runtime
