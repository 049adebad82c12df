// The scheduler on virtual time, with the test as a worker that declares its slots.
#include "plane_fixture.hpp"
#include "wire/calls_codec.hpp"
#include "wire/headers.hpp"
#include "wire/lifecycle_codec.hpp"
#include "wire/outgoing.hpp"

namespace shardbus::runtime::scheduling_test {

class SchedulingTest : public PlaneTest {
 protected:
  static constexpr std::uint32_t kWorker = 10, kClient = 11;
  using Names = std::vector<std::string>;
  struct Sent {
    std::uint64_t turn = 0;
    wire::Correlation caller;
    std::string payload;
    Time at;
  };

  DataConfig config() {
    DataConfig config;
    config.clock = [this] { return now_; };
    config.ping_interval = 1h;
    return config;
  }
  template <class E>
  void send(const E& envelope, std::uint32_t connection = kWorker) {
    std::string bytes;
    wire::encode(bytes, envelope);
    pass(node_, [&] { node_.plane->front().on_frame(connection, false, bytes); });
    receive();
  }
  void receive() {
    const Envelopes got(std::exchange(node_.wire.front[kWorker], {}));
    wire::Completed activated;
    for (const wire::Envelope& envelope : got.all) {
      const auto is = [&](wire::Kind kind, auto& into) {
        return envelope.kind == kind && wire::decode(envelope, into) == Errc::ok;
      };
      if (wire::Invoke one; is(wire::Kind::invoke, one)) {
        const wire::Call& call = one.calls.at(0);
        sent_.push_back({one.head.turn, call.correlation, std::string(call.payload), now_});
      }
      if (wire::Activate one; is(wire::Kind::activate, one))
        activated.entries.push_back({one.head.turn});
      if (wire::Deactivate one; is(wire::Kind::deactivate, one))
        (slow_hooks_ ? stopping_ : activated).entries.push_back({one.head.turn});
      if (wire::Abort one; is(wire::Kind::abort, one) && one.recall) recalled_.push_back(one.turn);
    }
    if (!activated.entries.empty()) send(activated);
  }
  wire::Hello attach(std::uint32_t slots, LifecycleOptions options = {}) {
    wire::Hello hello;
    hello.sender = 1;
    send(hello, kClient);
    hello.role = wire::Role::worker;
    hello.sender = 2;
    hello.types = {{"job", kShards}};
    hello.credit = {kMaxWireInteger, kMaxWireInteger};
    hello.lifecycle = hello.calls = hello.workers = hello.slots = true;
    hello.process.slots = {slots};
    hello.behaviours["job"] = {std::move(options), 1000, {{"read", MethodAccess::read_only}}};
    hello.behaviours["job"].methods.push_back(
        {.name = "shared", .access = MethodAccess::read_only, .coalesce = true});
    send(hello);
    pass(node_, [&] { node_.own("job"); });
    return hello;
  }
  void tell(const std::string& id, const std::string& payload, const char* method = "work") {
    pass(node_, [&] { EXPECT_EQ(node_.plane->tell({"job", id, method, payload}), Errc::ok); });
    receive();
  }
  Outcome& ask(const std::string& id, std::string_view headers = {}) {
    Outcome& outcome = outcomes_.emplace_back();
    pass(node_, [&] { node_.ask({"job", id, "work", "ask", headers}, 5s, outcome); });
    receive();
    return outcome;
  }
  void from_client(wire::Kind kind, const std::string& id, const char* method) {
    wire::Message message = wire::message_of({"job", id, method, method}, kind, wire::kFlagGreeted);
    if (kind == wire::Kind::ask) message.correlation.opaque = "\x01";
    send(message, kClient);
  }
  void finish(std::chrono::microseconds took, std::string_view reply = {}) {
    const Sent first = sent_.at(0);
    sent_.pop_front();
    if (!first.caller.none()) send(wire::Reply{first.caller, 0, {}, reply});
    send(wire::Completed{{{first.turn, TurnOutcome::done, {}, took}}});
  }
  void warm_up() {
    for (int i = 0; i < 100; ++i) {
      tell("hot", "", i % 2 == 0 ? "work" : "read");
      finish(5us);
    }
  }
  void wait(Duration time) {
    later(time);
    pass(node_);
    receive();
  }
  [[nodiscard]] Names in_worker() const {
    Names names;
    for (const Sent& one : sent_) names.push_back(one.payload);
    return names;
  }
  // Offers 50 asks a second for a minute to one slot that handles 10.
  void expect_full_service(int entities) {
    attach(1);
    double at_once = 0;
    for (int i = 0; i < 3000; ++i, later(20ms)) {
      if (!sent_.empty() && now_ - sent_.front().at >= 100ms) finish(100ms);
      const Outcome& outcome = ask(std::to_string(i % entities));
      if (outcome.error == Errc::overloaded && wire::unpack_retry_after(outcome.payload)) ++at_once;
    }
    const auto answered = [](const Outcome& one) { return one.times > 0 && one.error == Errc::ok; };
    EXPECT_GE(std::ranges::count_if(outcomes_, answered), 590);
    EXPECT_GE(at_once, 0.9 * 2400);
  }

  std::deque<Outcome> outcomes_;
  TestNode node_{1, config()};
  std::deque<Sent> sent_;
  std::vector<std::uint64_t> recalled_;
  bool slow_hooks_ = false;  // deactivations are not reported, but kept in `stopping_`
  wire::Completed stopping_;
};

TEST_F(SchedulingTest, AnAskTakesTheNextSlotFromABacklog) {
  attach(2);
  for (int i = 0; i < 200; ++i) tell(std::to_string(i), "tell");
  ask("other");
  EXPECT_EQ(in_worker(), Names(2, "tell"));
  finish(500ms);
  EXPECT_EQ(in_worker(), (Names{"tell", "ask"}));
  for (int i = 0; i < 200; ++i) finish(500ms);
  EXPECT_EQ(in_worker(), Names{});
}

TEST_F(SchedulingTest, HandlersThatWaitHoldNoSlot) {
  attach(1);
  for (int i = 0; i < 300; ++i) tell(std::to_string(i), "");
  for (std::size_t i = 0; i < sent_.size(); ++i) send(wire::Completed{{}, {{sent_[i].turn, 20us}}});
  EXPECT_EQ(sent_.size(), 300U);
}

TEST_F(SchedulingTest, ACallThatAHandlerAwaitsNeedsNoSlot) {
  attach(1);
  tell("a", "first");
  tell("b", "second");
  ask("b", wire::with_chain({}, {{"job", "a", sent_[0].turn}}));
  EXPECT_EQ(in_worker(), (Names{"first", "second"}));
}

TEST_F(SchedulingTest, ARunMixesReadsAndWritesAndCountsOnceAgainstALimit) {
  attach(4, {.max_concurrency = 1});
  warm_up();
  tell("hot", "1");
  tell("hot", "2", "read");
  tell("hot", "3");
  tell("cold", "other");
  tell("hot", "4");
  EXPECT_EQ(in_worker(), (Names{"1", "2", "3"}));
  for (int i = 0; i < 3; ++i) finish(5us);
  EXPECT_EQ(in_worker(), Names{"other"});
}

TEST_F(SchedulingTest, NoRunFollowsACallThatPassedTheLimitToAvoidADeadlock) {
  attach(4, {.max_concurrency = 1});
  warm_up();
  tell("outer", "outer");
  const std::string chain = wire::with_chain({}, {{"job", "outer", sent_.at(0).turn}});
  wire::Message nested = wire::message_of({"job", "hot", "work", "nested", chain}, wire::Kind::ask,
                                          wire::kFlagGreeted);
  nested.correlation.opaque = "\x01";
  send(nested);
  tell("hot", "behind");
  EXPECT_EQ(in_worker(), (Names{"outer", "nested"}));
}

TEST_F(SchedulingTest, CallsBehindAnUnexpectedlySlowOneComeBackInOrder) {
  attach(1);
  warm_up();
  for (const char* payload : {"1", "2", "3"}) tell("hot", payload);
  wait(200ms);
  ASSERT_EQ(recalled_, (std::vector{sent_.at(2).turn, sent_[1].turn, sent_[0].turn}));
  tell("hot", "4");
  finish(500ms);
  for (const Sent& one : std::exchange(sent_, {}))
    send(wire::Completed{{{one.turn, TurnOutcome::expired}}});
  for (const char* payload : {"2", "3", "4"}) {
    EXPECT_EQ(in_worker(), Names{payload});
    finish(500ms);
  }
}

TEST_F(SchedulingTest, ALeavingWorkerMovesABoundedNumberOfEntitiesAtOnce) {
  constexpr std::size_t kEntities = 15'000;
  wire::Hello heir = attach(1);
  for (std::size_t i = 0; i < kEntities; ++i) {
    tell(std::to_string(i), "");
    finish(5us);
  }
  heir.sender = 3;
  send(heir, kClient + 1);
  slow_hooks_ = true;
  std::string leave;
  wire::encode_offer(leave, {});
  pass(node_, [&] { node_.plane->front().on_frame(kWorker, false, leave); });
  for (int i = 0; i < 6; ++i) wait(5ms);
  std::size_t moving = 0;
  for (const auto& work : node_.plane->parts().entities.table.works())
    moving += work->cell != nullptr ? 1 : 0;
  EXPECT_GT(stopping_.entries.size(), 0U);
  EXPECT_LT(moving, kEntities);
}

TEST_F(SchedulingTest, OneOverloadedEntityWorksAtCapacity) {
  expect_full_service(1);
}

TEST_F(SchedulingTest, AFewOverloadedEntitiesWorkAtCapacity) {
  expect_full_service(7);
}

TEST_F(SchedulingTest, AnOverloadedHostWorksAtCapacity) {
  expect_full_service(1000);
}

TEST_F(SchedulingTest, OtherSendersPassAClientWhoseRepliesFillItsAllowance) {
  attach(100);
  from_client(wire::Kind::ask, "0", "large");
  finish(1s, std::string(1'000'000, 'x'));
  for (int i = 0; i < 18; ++i) from_client(wire::Kind::ask, std::to_string(i), "large");
  from_client(wire::Kind::tell, "17", "behind");
  wait(900ms);
  Names expected(17, "large");
  EXPECT_EQ(in_worker(), expected);
  from_client(wire::Kind::ask, "free", "small");
  tell("17", "passes");
  expected.insert(expected.end(), {"small", "passes"});
  EXPECT_EQ(in_worker(), expected);
  for (int i = 0; i < 19; ++i) finish(1s);
  EXPECT_EQ(in_worker(), Names{"large"});
  finish(1s);
  EXPECT_EQ(in_worker(), Names{"behind"});
}

TEST_F(SchedulingTest, LongPollsWithLargeRepliesAllStart) {
  attach(1000);
  from_client(wire::Kind::ask, "0", "poll");
  finish(1ms, std::string(1'000'000, 'x'));
  for (int i = 0; i < 200; ++i) from_client(wire::Kind::ask, std::to_string(i), "poll");
  for (int i = 0; i < 4; ++i) wait(250ms);
  EXPECT_EQ(sent_.size(), 200U);
}

TEST_F(SchedulingTest, TheLastWorkerFinishesWhatWaitedForItsSlots) {
  attach(1);
  for (int i = 0; i < 20; ++i) tell(std::to_string(i % 10), "owed");
  std::string leave;
  wire::encode_stop(leave, {.time = 60s});
  pass(node_, [&] { node_.plane->front().on_frame(kWorker, false, leave); });
  for (int i = 0; i < 20; ++i) {
    wait(1s);
    ASSERT_EQ(in_worker(), Names{"owed"}) << i;
    finish(1s);
  }
}

TEST_F(SchedulingTest, TheLastWorkerTriesItsBacklogAlthoughAnEarlierCallWasSlow) {
  attach(1);
  for (const char* payload : {"slow", "first", "second"}) tell("id", payload);
  wait(40s);
  finish(40s);
  std::string leave;
  wire::encode_stop(leave, {.time = 5s});
  pass(node_, [&] { node_.plane->front().on_frame(kWorker, false, leave); });
  finish(1ms);
  EXPECT_EQ(in_worker(), Names{"second"});
}

TEST_F(SchedulingTest, AStoppingWorkerHostsAgainIfTheOtherNodesLoseTheirs) {
  const auto others_have = [this](std::uint32_t workers) {
    HostedType type{"job", kShards};
    type.hosts_elsewhere = {workers};
    pass(node_, [&] { node_.plane->cluster().set_known_types({type}); });
  };
  attach(1);
  // Nothing can be asked of this member, so its digest counts.
  pass(node_, [&] { node_.plane->cluster().connect(info_of(2)); });
  others_have(1);
  for (const char* payload : {"first", "second"}) tell("id", payload);
  Catalog& catalog = node_.plane->parts().catalog;
  catalog.at(catalog.find("job")->index).owned_elsewhere = true;
  std::string leave;
  wire::encode_offer(leave, {});
  pass(node_, [&] { node_.plane->front().on_frame(kWorker, false, leave); });
  finish(1s);
  wait(100ms);
  EXPECT_TRUE(in_worker().empty() && node_.listener.hosted.empty());
  others_have(0);
  for (int i = 0; i < 2; ++i) wait(100ms);
  EXPECT_EQ(in_worker(), Names{"second"});
  EXPECT_EQ(node_.listener.hosted.size(), 1U);
}

TEST_F(SchedulingTest, CallsFromHandlersDoNotShutOthersOut) {
  attach(1);
  for (const char* id : {"a", "b"}) ask(id, wire::with_chain({}, {{"front", id, 1}}));
  tell("c", "tell");
  EXPECT_EQ(in_worker(), (Names{"ask", "ask", "tell"}));
}

TEST_F(SchedulingTest, ABurstIsAcceptedByAnEntityThatIsBusyButKeepsUp) {
  attach(1);
  ask("a");
  for (int i = 0; i < 20; ++i) {
    ask("a");
    wait(100ms);
    finish(500ms);
    wait(400ms);
  }
  for (int i = 0; i < 200; ++i) ASSERT_EQ(ask("a").times, 0);
}

TEST_F(SchedulingTest, ACoalescedReadBehindABacklogIsRefusedBeforeItsDeadline) {
  attach(1);
  for (int i = 0; i < 200; ++i) tell("a", "");
  Outcome& read = outcomes_.emplace_back();
  pass(node_, [&] { node_.ask({"job", "a", "shared", ""}, 5s, read); });
  while (read.times == 0) {
    wait(100ms);
    finish(100ms);
  }
  EXPECT_EQ(read.error, Errc::overloaded);
}

TEST_F(SchedulingTest, ACoalescedReadAtTheHeadOfAFullQueueIsRefusedInItsLastMoments) {
  attach(1);
  for (int i = 0; i < 40; ++i) tell("a", "");
  Outcome& read = outcomes_.emplace_back();
  pass(node_, [&] { node_.ask({"job", "a", "shared", ""}, 5s, read); });
  for (int i = 0; i < 100; ++i) tell("a", "");
  for (int step = 1; step <= 49; ++step) {
    wait(100ms);
    if (step < 40) finish(100ms);
    pass(node_, [&] { node_.ask({"job", "a", "work", ""}, 1s, outcomes_.emplace_back()); });
  }
  EXPECT_EQ(read.error, Errc::overloaded);
}

using RemoteReaderTest = TwoPlanesTest;

TEST_F(RemoteReaderTest, AnOwnerHoldsTheAsksOfAClientThatIsBehindOnAnotherNode) {
  connect();
  b_owns();
  std::string frame;
  wire::encode(frame, wire::Hello{});
  wire::Message ask = wire::message_of({"echo", "id", "big", {}}, wire::Kind::ask, 1);
  ask.correlation.opaque = "\x01";
  for (int i = 0; i < 100; ++i) wire::encode(frame, ask);
  a_.wire.full = true;
  pass(a_, [&] { a_.plane->front().on_frame(5, false, frame); });
  exchange();
  Outcome other;
  ask_a(other);
  exchange();
  EXPECT_EQ(other.payload, "hello");
  const FrontSession& session = *a_.plane->parts().sessions.on_connection(5);
  EXPECT_GE(session.in_flight, 60U);
  a_.wire.full = false;
  for (int i = 0; i < 10; ++i, later(10ms)) exchange();
  EXPECT_EQ(Envelopes(std::move(a_.wire.front[5])).of(wire::Kind::reply).size(), 100U);
}

}  // namespace shardbus::runtime::scheduling_test
