// The entity runtime on virtual time, with the test as a worker that has the lifecycle feature.
#include "plane_fixture.hpp"
#include "wire/headers.hpp"
#include "wire/lifecycle_codec.hpp"
#include "wire/outgoing.hpp"

namespace shardbus::runtime {

namespace {

class TurnProtocolTest : public PlaneTest {
 protected:
  using Names = std::vector<std::string>;

  DataConfig config() {
    DataConfig config;
    config.clock = [this] { return now_; };
    config.ping_interval = 1h;
    config.buffered_messages = 100;
    config.client_credit = 20;
    config.worker_lease = 2s;
    return config;
  }
  template <class E>
  void send(const E& envelope, std::uint32_t connection = 0) {
    std::string bytes;
    wire::encode(bytes, envelope);
    pass(node_, [&] {
      node_.plane->front().on_frame(connection == 0 ? worker_ : connection, false, bytes);
    });
  }
  void attach(const Behaviour& behaviour, std::uint64_t credit = 1000, bool lifecycle = true) {
    wire::Hello hello;
    hello.role = wire::Role::worker;
    hello.sender = ++worker_;
    hello.types = {{"job", kShards}};
    hello.credit = {credit, 1U << 20};
    hello.lifecycle = lifecycle;
    hello.behaviours["job"] = behaviour;
    send(hello);
    pass(node_, [&] { node_.own("job"); });
  }
  // Any method that is not exclusive makes activation a turn of its own.
  static Behaviour separate(LifecycleOptions options = {}) {
    return {std::move(options), 1000, {{"read", MethodAccess::read_only}}};
  }
  void tell(std::string_view method, std::string_view id = "{a}") {
    pass(node_, [&] { EXPECT_EQ(node_.plane->tell({"job", id, method, {}}), Errc::ok); });
  }
  void wait(Duration time) {
    later(time);
    pass(node_);
  }
  Envelopes received(std::uint32_t connection) {
    return Envelopes(std::exchange(node_.wire.front[connection], {}));
  }
  // The turns that came since the last call.
  Names turns() {
    Names names;
    const Envelopes got = received(worker_);
    for (const wire::Envelope& envelope : got.all) {
      const auto take = [&](auto turn, const char* name) {
        EXPECT_EQ(wire::decode(envelope, turn), Errc::ok);
        open_.push_back(turn.head.turn);
        activation_ = turn.head.activation;
        names.emplace_back(name);
        return turn;
      };
      if (envelope.kind == wire::Kind::activate) take(wire::Activate{}, "activate");
      if (envelope.kind == wire::Kind::deactivate) take(wire::Deactivate{}, "deactivate");
      if (envelope.kind != wire::Kind::invoke) continue;
      const wire::Call call = take(wire::Invoke{}, "").calls.at(0);
      names.back() = call.method;
      caller_ = call.correlation;
    }
    return names;
  }
  void complete(TurnOutcome outcome = TurnOutcome::done) {
    ASSERT_FALSE(open_.empty());
    send(wire::Completed{{{open_.front(), outcome}}});
    open_.pop_front();
  }
  void run(const char* expected, TurnOutcome outcome = TurnOutcome::done) {
    EXPECT_EQ(turns(), Names{expected});
    complete(outcome);
  }
  void set_timer(const char* name, Duration delay, Duration period = {}) {
    send(wire::EffectRequest{activation_, {Effect::Kind::set_timer, {name, delay, period, name}}});
  }

  TestNode node_{1, config()};
  std::uint32_t worker_ = 10;
  std::deque<std::uint64_t> open_;
  std::uint64_t activation_ = 0;
  wire::Correlation caller_;
};

TEST_F(TurnProtocolTest, APipelineLeavesCreditForOtherEntities) {
  attach({}, 16);
  for (int i = 0; i < 50; ++i) tell("flood");
  EXPECT_EQ(turns(), Names(8, "flood"));
  tell("neighbour", "{a}2");
  EXPECT_EQ(turns(), Names{"neighbour"});
}

TEST_F(TurnProtocolTest, TicksNeitherKeepAnEntityActiveNorReviveIt) {
  attach(separate({.idle_timeout = 100ms}));
  tell("$activate");
  run("activate");
  for (const char* name : {"a", "b", "c"}) set_timer(name, 10ms, 10ms);
  wait(20ms);
  wait(100ms);
  run("a");
  run("deactivate");
  wait(1s);
  EXPECT_EQ(turns(), Names{});
}

TEST_F(TurnProtocolTest, ASkippedTickRunsOnceUnlessItsTimerHasEnded) {
  attach({});
  tell("start");
  run("start");
  const auto skip = [this](const char* tick) {
    run(tick, TurnOutcome::skipped);
    run("deactivate");
    run("activate");
  };
  set_timer("later", 24h);
  for (const Duration period : {Duration(), Duration(1h)}) {
    set_timer("kept", 10ms, period);
    wait(20ms);
    skip("kept");
    run("kept");
    set_timer("ended", 10ms, period);
    wait(20ms);
    send(wire::EffectRequest{activation_, {Effect::Kind::cancel_timer, {"ended"}}});
    skip("ended");
    wait(1s);
    ASSERT_EQ(turns(), Names{});
  }
  wait(1h);
  run("kept");
}

TEST_F(TurnProtocolTest, ATickThatHasRunDoesNotComeAgainAfterAMove) {
  attach({});
  tell("start");
  run("start");
  set_timer("once", 10ms);
  wait(20ms);
  run("once");
  pass(node_, [&] { node_.plane->cluster().send_workers_away({"job"}); });
  run("deactivate");
  attach({});
  wait(1s);
  EXPECT_EQ(turns(), Names{});
}

// Until then it may start the queued message, which would run after the later one.
TEST_F(TurnProtocolTest, AStoppingWorkerIsAbandonedOnlyOnceItHasReadTheCancel) {
  attach({});
  const std::uint32_t stopping = worker_;
  tell("stuck");
  tell("queued");
  ASSERT_EQ(turns(), (Names{"stuck", "queued"}));
  attach({});
  std::string offer, pong;
  wire::encode_offer(offer, {});
  wire::encode_empty(pong, wire::Kind::pong);
  const auto say = [&](const std::string& bytes) {
    pass(node_, [&] { node_.plane->front().on_frame(stopping, false, bytes); });
  };
  say(offer);
  tell("later");
  bool cancelled = false;
  const auto answer_pings = [&](bool until_cancel) {
    const Envelopes got = received(stopping);
    for (const wire::Envelope& envelope : got.all) {
      cancelled |= envelope.kind == wire::Kind::cancel;
      if (envelope.kind == wire::Kind::ping && !(cancelled && until_cancel)) say(pong);
    }
  };
  for (int step = 0; step < 1000 && !cancelled; ++step) {
    wait(50ms);
    answer_pings(true);
  }
  ASSERT_TRUE(cancelled);
  wait(500ms);
  EXPECT_EQ(turns(), Names{});
  say(pong);
  for (int step = 0; step < 4; ++step) {
    wait(50ms);
    answer_pings(false);
  }
  EXPECT_EQ(turns(), Names{"later"});
}

TEST_F(TurnProtocolTest, AMoveSparesTheHandlerOfAWorkerWithoutTheTransferFeature) {
  attach({});
  Outcome outcome;
  pass(node_, [&] { node_.ask({"job", "{a}", "long", {}}, 1h, outcome); });
  EXPECT_EQ(turns(), Names{"long"});
  const wire::Correlation caller = caller_;
  pass(node_, [&] {
    node_.plane->cluster().on_region_command(
        key_of(9),
        BeginHandoff{{"job", shard_of("{a}", kShards)}, TestNode::generation(2), key_of(2)});
  });
  for (int second = 0; second < 60; ++second) wait(1s);
  ASSERT_EQ(outcome.times, 0);
  tell("neighbour", "{a}2");
  EXPECT_EQ(turns(), Names{"neighbour"});
  send(wire::Reply{caller, 0, {}, "done"});
  EXPECT_EQ(outcome.payload, "done");
}

TEST_F(TurnProtocolTest, ARepeatIsAnsweredWithoutActivatingTheEntity) {
  attach(separate());
  Outcome outcome;
  const auto ask = [&] {
    node_.ask({"job", "{a}", "add", {}, wire::with_operation({}, "x")}, 1s, outcome);
  };
  pass(node_, ask);
  run("activate");
  run("add");
  send(wire::Reply{caller_, 0, {}, "first"});
  tell("$passivate");
  run("deactivate");
  pass(node_, ask);
  EXPECT_EQ(outcome.times, 2);
  EXPECT_EQ(outcome.payload, "first");
  EXPECT_EQ(turns(), Names{});
}

TEST_F(TurnProtocolTest, ABackoffEndsAlthoughTheWorkerDied) {
  const Behaviour restarts{{.on_failure = OnFailure::restart, .restart_backoff = 1s}};
  attach(restarts);
  tell("bad");
  run("bad", TurnOutcome::failed);
  tell("next");
  node_.wire.gone.insert(worker_);
  attach(restarts);
  wait(500ms);
  EXPECT_EQ(turns(), Names{});
  wait(600ms);
  EXPECT_EQ(turns(), Names{"next"});
}

TEST_F(TurnProtocolTest, OnlyAMovedTimerSurvivesBeingSetDuringActivation) {
  attach({});
  tell("start");
  run("start");
  set_timer("moved", 1s);
  pass(node_, [&] { node_.plane->cluster().send_workers_away({"job"}); });
  run("deactivate");
  attach({});
  EXPECT_EQ(turns(), Names{"activate"});
  set_timer("moved", 1h);
  set_timer("fresh", 1ms);
  set_timer("fresh", 1h);
  complete();
  wait(1s);
  run("moved");
  EXPECT_EQ(turns(), Names{});
}

TEST_F(TurnProtocolTest, ADiscardedActivationCannotSend) {
  attach({});
  tell("stuck");
  EXPECT_EQ(turns(), Names{"stuck"});
  pass(node_, [&] { node_.owner("job", key_of(2), 2); });
  const std::string headers(pack(std::map<std::string, std::uint64_t>{{"$act", activation_}}));
  wire::Message message = wire::message_of({"job", "b", "m", {}, headers}, wire::Kind::ask);
  message.correlation.opaque = "\x01";
  send(message);
  EXPECT_EQ(Errc{received(worker_).of(wire::Kind::error).at(0).reply.code}, Errc::not_ready);
}

TEST_F(TurnProtocolTest, WorkersThatCannotKeepTheRulesAreRejected) {
  attach({{}, 1000, {{"$passivate", MethodAccess::reentrant}}});
  EXPECT_EQ(received(worker_).of(wire::Kind::reject).size(), 1U);
  attach({{.max_active = 1}});
  attach({}, 1000, false);
  EXPECT_EQ(received(worker_).of(wire::Kind::reject).size(), 1U);
}

TEST_F(TurnProtocolTest, B14AFullMailboxPausesItsSenderBeforeATellIsDropped) {
  constexpr std::uint32_t kClient = 3;
  attach({{}, 1});
  wire::Hello hello;
  hello.sender = kClient;
  send(hello, kClient);
  std::uint64_t sent = 0;
  wire::Credit credit{20, 0};
  const auto use_credit = [&] {
    wait(200ms);
    const Envelopes got = received(kClient);
    for (const wire::Envelope& more : got.of(wire::Kind::credit)) (void)wire::decode(more, credit);
    for (; sent < credit.envelopes; ++sent)
      send(wire::message_of({"job", "a", "m", {}}, wire::Kind::tell), kClient);
  };
  for (int round = 0; round < 50; ++round) use_credit();
  const std::uint64_t paused_at = sent;
  EXPECT_LE(paused_at, 200U);
  for (std::uint64_t i = 0; i < paused_at; ++i) run("m");
  use_credit();
  EXPECT_GT(sent, paused_at);
}

}  // namespace

}  // namespace shardbus::runtime
