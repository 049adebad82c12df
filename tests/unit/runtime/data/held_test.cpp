// Messages that wait for an owner, or for somebody who hosts their type.
#include "plane_fixture.hpp"

namespace shardbus::runtime {
namespace {

using HeldTest = TwoPlanesTest;

TEST_F(HeldTest, WaitingForTheTypeDoesNotShortenAnAsk) {
  connect();
  Outcome outcome;
  ask_a(outcome, "silence", 10'000ms);
  later(1500ms);
  pass(a_);
  b_owns();
  exchange();
  for (int i = 0; i < 8; ++i) {  // with the pings of the links
    later(1000ms);
    pass(a_);
    pass(b_);
    exchange();
  }
  EXPECT_EQ(outcome.times, 0);
  later(600ms);
  pass(a_);
  EXPECT_EQ(outcome.error, Errc::timeout);
}

// The last host of a type left: the table says that nobody owns its shards.
TEST_F(HeldTest, WithoutAHostAnAskIsNoSuchTypeAfterTheWait) {
  connect();
  b_owns();
  Outcome first;
  ask_a(first);
  exchange();
  EXPECT_EQ(first.error, Errc::ok);
  pass(a_, [&] { a_.owner("echo", kNoNode, 2); });
  Outcome outcome;
  ask_a(outcome, "say", 10'000ms);
  EXPECT_TRUE(a_.wire.link.empty()) << "nothing goes to who gave the shard up";
  later(a_.plane->config().unknown_type_wait);
  pass(a_);
  EXPECT_EQ(outcome.error, Errc::no_such_type);
  ask_a(outcome, "say", 10'000ms);
  pass(a_, [&] { a_.owner("echo", key_of(2), 3); });  // it comes back
  exchange();
  EXPECT_EQ(outcome.error, Errc::ok);
}

// Its owner is gone and nobody takes its place: what waits for one must not wait for ever.
TEST_F(HeldTest, WhatIsHeldForAnOwnerExpires) {
  connect();
  b_owns();
  pass(a_, [&] { a_.plane->cluster().bury(key_of(2)); });
  Outcome outcome;
  ask_a(outcome);
  pass(a_, [&] { EXPECT_EQ(a_.plane->tell({"echo", "id", "say", "x"}), Errc::ok); });
  EXPECT_EQ(a_.plane->inspect().status().counters["held_messages"], 2U);
  later(2s);
  pass(a_);
  EXPECT_EQ(outcome.error, Errc::expired);
  EXPECT_EQ(a_.plane->inspect().status().counters["held_messages"], 1U);
  later(a_.plane->config().held_wait);
  pass(a_);
  EXPECT_EQ(a_.plane->inspect().status().counters["held_messages"], 0U);
  EXPECT_EQ(a_.plane->inspect().status().counters["tells_dropped"], 1U);
}

// Node b owns the shard, and tells a of another owner.
class ForeignRouteTest : public TwoPlanesTest {
 protected:
  void SetUp() override {
    TwoPlanesTest::SetUp();
    connect();
    b_owns();
  }
  void announce(const TableEntry& entry) {
    const wire::Moved moved{{"echo", shard_of("id", kShards)}, entry, {}, 0};
    pass(b_, [&] { EXPECT_TRUE(b_.plane->links().send(key_of(1), moved)); });
    exchange();
  }
  void wait(int tenths_of_seconds) {
    for (int i = 0; i < tenths_of_seconds; ++i) {
      later(100ms);
      pass(a_);
      pass(b_);
      exchange();
    }
  }
  // The other side of a split brain has a higher term, and an owner that this side never knew.
  void expect_a_return_to_the_table() {
    announce({key_of(7), {Term{5}, key_of(7), 1}});
    ask_a(outcome_, "say", 10'000ms);
    wait(9);
    EXPECT_EQ(outcome_.times, 0) << "a new coordinator's table gets a second to arrive";
    wait(13);
    EXPECT_EQ(outcome_.times, 1);
    EXPECT_EQ(outcome_.error, Errc::ok);
  }

  Outcome outcome_;
};

TEST_F(ForeignRouteTest, AnUnusedOneReturnsToTheTable) {
  expect_a_return_to_the_table();
}

TEST_F(ForeignRouteTest, OneWithAnOpenFenceReturnsToTheTable) {
  Outcome first;
  ask_a(first);
  exchange();
  ASSERT_EQ(first.times, 1);
  expect_a_return_to_the_table();
}

TEST_F(ForeignRouteTest, AnOwnerThatThisCoordinatorChoseIsWaitedFor) {
  announce({key_of(7), {Term{1}, NodeKey{9}, 9}});
  ask_a(outcome_, "say", 10'000ms);
  wait(40);
  EXPECT_EQ(outcome_.times, 0);
}

TEST_F(HeldTest, HeldMessagesAreBoundedInBytes) {
  const std::string big(1000 * 1000, 'x');
  pass(a_, [&] {
    Errc outcome = Errc::ok;
    for (int i = 0; i < 100 && outcome == Errc::ok; ++i) {
      outcome = a_.plane->tell({"nobody", "id", "say", big});
    }
    EXPECT_EQ(outcome, Errc::overloaded);
  });
  Outcome refused;
  pass(a_, [&] { a_.ask({"nobody", "id", "say", big}, 1000ms, refused); });
  EXPECT_EQ(refused.error, Errc::overloaded);
  EXPECT_EQ(refused.text, "too many messages wait to be sent");
  const auto counters = a_.plane->inspect().status().counters;
  EXPECT_LE(counters.at("held_bytes"), counters.at("held_bytes_limit"));
}

TEST_F(HeldTest, DeadlineOfAHeldAskIsNotDelivered) {
  pass(a_, [&] { a_.host("echo"); });  // nobody owns its shards yet
  Outcome outcome;
  ask_a(outcome, "say", 100ms);
  later(110ms);
  pass(a_);
  EXPECT_EQ(outcome.error, Errc::expired);
}

// The coordinator is slow, or is being replaced, when the type gets a host again.
TEST_F(HeldTest, MessagesWaitUntilANewHostHasItsShards) {
  std::vector<std::string> handled;
  Outcome early, late;
  pass(a_, [&] {
    a_.owner("echo", kNoNode);
    a_.ask({"echo", "id", "say", "early"}, 10s, early);
    a_.host_type("echo", [&](const Context&) { return std::make_unique<Recorder>(handled); });
    EXPECT_EQ(a_.plane->tell({"echo", "id", "say", "told"}), Errc::ok);
    a_.ask({"echo", "id", "say", "late"}, 10s, late);
  });
  later(9s);
  pass(a_);
  pass(a_, [&] { a_.own("echo", 2); });
  EXPECT_EQ(handled, (std::vector<std::string>{"early", "told", "late"}));
  EXPECT_EQ(early.error, Errc::ok);
  EXPECT_EQ(late.error, Errc::ok);
}

TEST_F(HeldTest, AFullBufferKeepsWhatWaitsForAHostsShards) {
  const std::string big(1'000'000, 'x');
  std::vector<std::string> handled;
  std::size_t accepted = 0;
  pass(a_, [&] {
    a_.owner("echo", kNoNode);
    a_.host_type("echo", [&](const Context&) { return std::make_unique<Recorder>(handled); });
    while (accepted < 100 && a_.plane->tell({"echo", "id", "say", big}) == Errc::ok) ++accepted;
  });
  later(9s);
  pass(a_);
  pass(a_, [&] { EXPECT_EQ(a_.plane->tell({"echo", "id", "say", big}), Errc::overloaded); });
  pass(a_, [&] { a_.own("echo", 2); });
  EXPECT_GT(accepted, 0U);
  EXPECT_EQ(handled.size(), accepted);
  EXPECT_EQ(a_.plane->inspect().status().counters.at("held_bytes"), 0U);
}

TEST_F(HeldTest, AnAskWaitsOnlyWhileAnotherMemberHasAHost) {
  HostedType elsewhere{"echo", kShards};
  elsewhere.hosts_elsewhere = {1};
  Outcome outcome;
  ask_a(outcome, "say", 60s);
  pass(a_, [&] { a_.plane->cluster().set_known_types({elsewhere}); });
  later(5s);
  pass(a_);
  EXPECT_EQ(outcome.times, 0);
  later(1s);
  pass(a_, [&] { a_.plane->cluster().set_known_types({}); });
  EXPECT_EQ(outcome.error, Errc::no_such_type);
}

TEST_F(HeldTest, AStopCountsTheTellsThatWaitForAnotherMembersHost) {
  HostedType elsewhere{"echo", kShards};
  elsewhere.hosts_elsewhere = {1};
  Outcome outcome;
  ask_a(outcome);
  pass(a_, [&] {
    a_.plane->cluster().set_known_types({elsewhere});
    for (const char* type : {"echo", "misspelt"})
      EXPECT_EQ(a_.plane->tell({type, "id", "say", ""}), Errc::ok);
    EXPECT_EQ(a_.plane->parts().held.refuse_unroutable(), 1U);
  });
  EXPECT_EQ(outcome.error, Errc::stopped);
}

TEST_F(HeldTest, AHostThatGetsNoShardsIsNotReportedAsMissing) {
  pass(a_, [&] {
    a_.owner("echo", kNoNode);
    a_.host("echo");
  });
  Outcome quick, patient;
  ask_a(quick, "say", 1s);
  ask_a(patient, "say", 1h);
  for (const Duration step : std::vector<Duration>{900ms, 200ms, 40s}) {
    later(step);
    pass(a_);
  }
  EXPECT_EQ(quick.error, Errc::expired);
  EXPECT_EQ(patient.error, Errc::expired);
}

TEST_F(HeldTest, NothingWaitsForTheHostOfALeavingNode) {
  pass(a_, [&] {
    a_.owner("echo", kNoNode);
    a_.host("echo");
    a_.plane->parts().remote.workers().begin_leave();
  });
  Outcome outcome;
  ask_a(outcome, "say", 10s);
  later(a_.plane->config().unknown_type_wait);
  pass(a_);
  EXPECT_EQ(outcome.error, Errc::no_such_type);
}

TEST_F(HeldTest, UnknownTypeAfterTheWait) {
  Outcome outcome;
  ask_a(outcome, "say", 5000ms);
  later(1900ms);
  pass(a_);
  EXPECT_EQ(outcome.times, 0);
  later(200ms);
  pass(a_);
  EXPECT_EQ(outcome.error, Errc::no_such_type);
}

TEST_F(HeldTest, ATypeThatAppearsInTimeIsServed) {
  Outcome outcome;
  ask_a(outcome, "say", 5000ms);
  later(1000ms);
  pass(a_, [&] {
    a_.host("echo");
    a_.own("echo");
  });
  EXPECT_EQ(outcome.payload, "hello");
}

}  // namespace
}  // namespace shardbus::runtime
