#include "runtime/driver/graceful_stop.hpp"

#include <gmock/gmock.h>

#include "../data/plane_fixture.hpp"

namespace shardbus::runtime {
namespace {

// Node A stops, and has one client. Node B owns the shards, and the test is the coordinator.
class GracefulStopTest : public TwoPlanesTest {
 protected:
  using Kind = wire::Kind;

  GracefulStopTest() {
    connect();
    b_owns();
  }
  void hello(bool feature, std::uint32_t addresses = 2) {
    wire::Hello hello;
    hello.sender = 5;
    hello.wants_table = true;
    hello.lifecycle = hello.close = feature;
    hello.addresses = addresses;
    std::string frame;
    wire::encode(frame, hello);
    send(frame);
    a_.wire.front.clear();
  }
  void send(const std::string& frame) {
    pass(a_, [&] { a_.plane->front().on_frame(1, false, frame); });
  }
  void send(Kind kind) {
    std::string frame;
    wire::encode_empty(frame, kind);
    send(frame);
  }
  void call(Kind kind, std::string_view method = "say", std::string_view type = "echo") {
    wire::Message message;
    message.kind = kind;
    message.type = type;
    message.id = "id";
    message.method = method;
    message.time_left_ms = 20'000;
    if (kind == Kind::ask) message.correlation.opaque = "\x01";
    std::string frame;
    wire::encode(frame, message);
    send(frame);
  }
  std::size_t got(Kind kind) { return Envelopes(a_.wire.front[1]).of(kind).size(); }
  // Returns whether the stop has ended.
  bool run(Duration time) {
    for (const Time end = now_ + time; now_ < end && !progress_.done; later(5ms)) {
      if (removes_ && progress_.needs.stage == StopStage::none &&
          !std::exchange(standing_.left, true))
        pass(b_, [&] { b_.plane->cluster().part_from(key_of(1)); });
      pass(a_, [&] {
        a_.plane->cluster().set_standing(standing_);
        progress_ = stop_.step(*a_.plane, deadline_);
      });
      if (network_) exchange();
    }
    return progress_.done;
  }
  std::string outcome() { return stop_.outcome(*a_.plane).text(); }

  Standing standing_{.leaving = true, .others_stay = true, .handed_over = true};
  Time deadline_ = now_ + 60s;
  bool network_ = true, removes_ = true;
  GracefulStop stop_;
  GracefulStop::Progress progress_;
};

TEST_F(GracefulStopTest, EndsOnceThePeerHasAcknowledged) {
  removes_ = false;
  EXPECT_FALSE(run(1s));
  EXPECT_FALSE(b_.plane->links().takes(key_of(1)));
  removes_ = true;
  network_ = false;
  EXPECT_FALSE(run(1s));
  network_ = true;
  EXPECT_TRUE(run(20ms));
  EXPECT_EQ(stop_.waits_for(), "");
  EXPECT_FALSE(b_.plane->links().knows(key_of(1)));
}

TEST_F(GracefulStopTest, RepeatsADrainThatWasLostWithItsSession) {
  network_ = false;
  run(50ms);
  a_.wire.link.clear();
  pass(a_, [&] { a_.plane->links().on_connected(key_of(2)); });
  network_ = true;
  EXPECT_TRUE(run(100ms));
}

TEST_F(GracefulStopTest, StaysAMemberWhileItsOwnAskIsOpen) {
  Outcome asked;
  ask_a(asked, "silence", 20s);
  EXPECT_FALSE(run(19s));
  EXPECT_EQ(progress_.needs.stage, StopStage::closing);
  EXPECT_TRUE(run(2s));
  EXPECT_EQ(asked.error, Errc::timeout);
  EXPECT_EQ(outcome(), "");
}

TEST_F(GracefulStopTest, ACallbackThatKeepsAskingDoesNotHoldItUp) {
  std::function<void()> poll = [&] {
    a_.plane->ask({"echo", "id", "silence", ""}, 1s, [&](const ReplyView&) { poll(); });
  };
  pass(a_, poll);
  EXPECT_FALSE(run(900ms));
  EXPECT_TRUE(run(300ms));
  EXPECT_EQ(outcome(), "");
}

TEST_F(GracefulStopTest, ConfirmsAClientsCallsOnlyOnceTheirOwnerHasThem) {
  hello(true);
  network_ = false;
  call(Kind::ask, "silence");
  run(10ms);
  ASSERT_EQ(got(Kind::drain), 1U);
  send(Kind::fin);
  run(1s);
  EXPECT_EQ(got(Kind::fin_ack), 0U);
  network_ = true;
  run(20ms);
  EXPECT_EQ(got(Kind::fin_ack), 1U);
  run(18s);
  EXPECT_EQ(got(Kind::done), 0U);
  EXPECT_FALSE(run(2s));
  EXPECT_EQ(got(Kind::done), 1U);
  send(Kind::goodbye);
  EXPECT_TRUE(run(50ms));
}

TEST_F(GracefulStopTest, DrainsAClientOnlyIfNoCallOfItsOwnWaitsForAnOwner) {
  standing_.handed_over = false;
  hello(true);
  call(Kind::tell, "say", "late");
  run(500ms);
  standing_.handed_over = true;
  run(500ms);
  EXPECT_EQ(got(Kind::drain), 0U);
  pass(a_, [&] { a_.owner("late", key_of(2), 2); });
  run(10ms);
  EXPECT_EQ(got(Kind::drain), 1U);
}

TEST_F(GracefulStopTest, ServesAClientWithOneAddressUntilTheHandoffEnds) {
  standing_.handed_over = false;
  hello(true, 1);
  run(1s);
  EXPECT_EQ(got(Kind::drain), 0U);
  standing_.handed_over = true;
  run(10ms);
  EXPECT_EQ(got(Kind::drain), 1U);
}

TEST_F(GracefulStopTest, WaitsForATellThatHasNoOwnerYet) {
  pass(a_, [&] { EXPECT_EQ(a_.plane->tell({"late", "id", "say", ""}), Errc::ok); });
  EXPECT_FALSE(run(1s));
  EXPECT_EQ(progress_.needs.stage, StopStage::closing);
  pass(a_, [&] { a_.owner("late", key_of(2), 2); });
  EXPECT_TRUE(run(50ms));
}

TEST_F(GracefulStopTest, CountsWhatTheDeadlineCutsAndStillLeavesTheCluster) {
  deadline_ = now_ + 2s;
  hello(true);
  call(Kind::ask, "silence");
  EXPECT_FALSE(run(1900ms));
  EXPECT_TRUE(standing_.left);
  EXPECT_TRUE(b_.plane->links().knows(key_of(1))) << "a reply could still come";
  EXPECT_TRUE(run(200ms));
  EXPECT_THAT(outcome(), testing::StartsWith("1 of the accepted asks went unanswered"));
}

TEST_F(GracefulStopTest, ASilentIdleClientIsNoLoss) {
  deadline_ = now_ + 1s;
  hello(true);
  EXPECT_TRUE(run(2s));
  EXPECT_EQ(stop_.waits_for(), "its clients and workers");
  EXPECT_EQ(outcome(), "");
}

TEST_F(GracefulStopTest, AnOlderClientGetsTheOwnersAGoodbyeAndAllItsAnswers) {
  hello(false);
  call(Kind::ask, "silence");
  EXPECT_FALSE(run(19s));
  EXPECT_EQ(got(Kind::goodbye), 1U);
  EXPECT_EQ(got(Kind::table), 1U);
  while (got(Kind::error) == 0) ASSERT_FALSE(run(5ms));
  EXPECT_FALSE(run(50ms)) << "its socket needs a moment";
  EXPECT_TRUE(run(200ms));
}

TEST_F(GracefulStopTest, NobodyWaitsForAClientThatIsGone) {
  hello(false);
  call(Kind::ask, "silence");
  a_.wire.gone.insert(1);
  EXPECT_TRUE(run(200ms));
  EXPECT_EQ(outcome(), "");
}

TEST_F(GracefulStopTest, AnOlderClientThatKeepsCallingIsRefusedAndNeverConfirmed) {
  hello(false);
  a_.wire.behind = true;
  for (int i = 0; i < 78; ++i, run(50ms)) call(Kind::tell);
  send(Kind::ping);
  EXPECT_EQ(got(Kind::pong), 1U);
  for (int i = 0; i < 4; ++i, run(50ms)) call(Kind::ask);
  EXPECT_GE(got(Kind::error), 1U);
  a_.wire.front.clear();
  const std::uint32_t window = DataConfig{}.client_credit;
  for (std::uint32_t i = 0; i < window; ++i) call(Kind::tell);
  send(Kind::ping);
  call(Kind::ask);
  EXPECT_EQ(a_.plane->inspect().status().counters.at("tells_dropped"), window);
  EXPECT_TRUE(a_.wire.front[1].empty());
}

TEST_F(GracefulStopTest, ASocketThatIsBrieflyEmptyDoesNotEndTheWait) {
  hello(false);
  for (int turn = 0; turn < 200; ++turn) {
    a_.wire.behind = !a_.wire.behind;
    ASSERT_FALSE(run(30ms));
  }
  EXPECT_TRUE(run(200ms));
  EXPECT_EQ(outcome(), "");
}

TEST_F(GracefulStopTest, RepliesThatNobodyReadsAreCutWork) {
  deadline_ = now_ + 10s;
  hello(false);
  a_.wire.behind = true;
  EXPECT_FALSE(run(9s));
  EXPECT_TRUE(run(2s));
  EXPECT_THAT(outcome(), testing::HasSubstr("did not read its replies"));
}

TEST_F(GracefulStopTest, AnOlderNodeThatNeverSaysGoodbyeIsGivenUp) {
  DataParts& parts = b_.plane->parts();
  TimedLinkClose older(parts.context, parts.links, parts.topology);
  pass(b_, [&] {
    older.on_removed(key_of(1));
    older.tick();
  });
  EXPECT_FALSE(parts.links.takes(key_of(1)));
  EXPECT_TRUE(parts.links.knows(key_of(1)));
  later(3s);
  pass(b_, [&] { older.tick(); });
  EXPECT_FALSE(parts.links.knows(key_of(1)));
  EXPECT_TRUE(b_.plane->inspect().marks().has(Mark::goodbye_overdue));
}

}  // namespace
}  // namespace shardbus::runtime
