// Sessions of clients: greeting, credit, and what strangers get.
#include "plane_fixture.hpp"

namespace shardbus::runtime::front_door_test {
namespace {

constexpr std::uint32_t kClient = 7;

class FrontDoorTest : public PlaneTest {
 protected:
  explicit FrontDoorTest() : node_(1, config()) {
    pass(node_, [&] {
      node_.host("echo");
      node_.own("echo");
    });
  }
  static DataConfig config() {
    DataConfig made;
    made.client_credit = 8;
    made.peer_credit = 8;
    return made;
  }
  void frame(const std::string& bytes) {
    pass(node_, [&] { node_.plane->front().on_frame(kClient, false, bytes); });
  }
  Envelopes received() { return Envelopes(std::exchange(node_.wire.front[kClient], {})); }
  static std::string ask(int number, std::string_view method = "say", std::uint32_t flags = 0,
                         std::string_view payload = "hi") {
    wire::Message message;
    message.kind = wire::Kind::ask;
    message.flags = flags;
    const std::string correlation(1, static_cast<char>(number));  // a small msgpack integer
    message.correlation.opaque = correlation;
    message.type = "echo";
    message.id = "id";
    message.method = method;
    message.payload = payload;
    message.time_left_ms = 1000;
    std::string bytes;
    wire::encode(bytes, message);
    return bytes;
  }
  wire::Welcome greet() {
    wire::Hello hello;
    hello.sender = 5;
    std::string bytes;
    wire::encode(bytes, hello);
    frame(bytes);
    wire::Welcome welcome;
    const Envelopes got = received();
    EXPECT_EQ(got.all.size(), 1U);
    EXPECT_TRUE(!got.all.empty() && wire::decode(got.all[0], welcome) == Errc::ok);
    return welcome;
  }
  TestNode node_;
};

TEST_F(FrontDoorTest, HelloIsWelcomed) {
  const wire::Welcome welcome = greet();
  EXPECT_NE(welcome.session, 0U);
  EXPECT_EQ(welcome.node.key, key_of(1));
  EXPECT_EQ(welcome.credit.envelopes, 8U);
}

TEST_F(FrontDoorTest, OtherClusterIsRejected) {
  wire::Hello hello;
  hello.cluster = "elsewhere";
  std::string bytes;
  wire::encode(bytes, hello);
  frame(bytes);
  EXPECT_EQ(received().of(wire::Kind::reject).size(), 1U);
}

// A sender's number says whose order and fences a message belongs to.
TEST_F(FrontDoorTest, AClientCannotSpeakInANodesName) {
  pass(node_, [&] { node_.plane->cluster().connect(info_of(2)); });
  for (const NodeKey node : {key_of(1), key_of(2)}) {
    wire::Hello hello;
    hello.sender = node.value;
    std::string bytes;
    wire::encode(bytes, hello);
    frame(bytes);
    EXPECT_EQ(received().of(wire::Kind::reject).size(), 1U);
  }
}

TEST_F(FrontDoorTest, FencesThatWaitForAnOwnerAreBounded) {
  wire::Hello hello;
  hello.sender = 5;
  hello.wants_table = true;
  std::string bytes;
  wire::encode(bytes, hello);
  wire::Message tell;  // a fence waits behind what its sender has sent
  tell.kind = wire::Kind::tell;
  tell.flags = wire::kFlagGreeted;
  tell.type = "other";
  tell.id = "id";
  tell.method = "say";
  wire::encode(bytes, tell);
  pass(node_, [&] { node_.owner("other", kNoNode); });
  frame(bytes);
  bytes.clear();
  wire::Fence fence;
  fence.shard = {"other", shard_of("id", kShards)};
  fence.id = 1;
  wire::encode(bytes, fence);
  for (std::uint32_t i = 0; i < node_.plane->config().buffered_messages + 10; ++i) frame(bytes);
  const auto counters = node_.plane->inspect().status().counters;
  EXPECT_EQ(counters.at("held_messages"), counters.at("held_messages_limit"));
}

// It waited for the answers of one that stood still, as the last table had come too early.
TEST_F(FrontDoorTest, AClientIsToldWhoIsNoMemberAnyMore) {
  pass(node_, [&] { node_.plane->cluster().connect(info_of(2)); });
  wire::Hello hello;
  hello.sender = 5;
  hello.wants_table = true;
  std::string bytes;
  wire::encode(bytes, hello);
  frame(bytes);
  const auto nodes = [&] {
    wire::ClientTable table;
    const Envelopes got = received();
    const auto tables = got.of(wire::Kind::table);
    EXPECT_EQ(tables.size(), 1U);
    EXPECT_TRUE(!tables.empty() && wire::decode(tables[0], table) == Errc::ok);
    return table.nodes.size();
  };
  EXPECT_EQ(nodes(), 2U);
  pass(node_, [&] { node_.plane->cluster().bury(key_of(2)); });
  later(200ms);
  pass(node_);
  EXPECT_EQ(nodes(), 1U);
}

// Each shard of a drain made a table of its own, and smart clients did nothing but read them.
TEST_F(FrontDoorTest, TablesOfManyChangesComeNotMoreOftenThanClientsCanRead) {
  wire::Hello hello;
  hello.sender = 5;
  hello.wants_table = true;
  std::string bytes;
  wire::encode(bytes, hello);
  frame(bytes);
  (void)received();
  const auto change = [&](std::uint64_t number) {
    pass(node_, [&] { node_.owner("other", key_of(2), number); });
    later(10ms);
    pass(node_);
  };
  later(1s);
  change(2);
  EXPECT_EQ(received().all.size(), 1U) << "the first one is not kept back";
  std::vector<Time> times;
  wire::ClientTable table;
  const auto look = [&] {
    const Envelopes got = received();
    if (got.all.empty()) return;
    EXPECT_EQ(got.all.size(), 1U);
    EXPECT_EQ(wire::decode(got.all[0], table), Errc::ok);
    times.push_back(now_);
  };
  for (std::uint64_t number = 3; number <= 102; ++number) {
    change(number);
    look();
  }
  later(100ms);
  pass(node_);
  look();
  EXPECT_LE(times.size(), 11U);
  EXPECT_GE(times.size(), 9U);
  for (std::size_t i = 1; i < times.size(); ++i) EXPECT_GE(times[i] - times[i - 1], 100ms);
  EXPECT_EQ(table.table.version.number, 102U) << "the last state always gets there";
}

// What a sender's messages were stamped with is known for as long as any session of its lasts.
TEST_F(FrontDoorTest, AnOlderSessionThatEndsTakesNoMarksAlong) {
  const auto on = [&](std::uint32_t connection, const std::string& bytes) {
    pass(node_, [&] { node_.plane->front().on_frame(connection, false, bytes); });
  };
  wire::Hello hello;
  hello.sender = 5;
  hello.wants_table = true;
  std::string bytes;
  wire::encode(bytes, hello);
  on(1, bytes);
  on(2, bytes);
  wire::Message tell;
  tell.kind = wire::Kind::tell;
  tell.flags = wire::kFlagGreeted;
  tell.type = "echo";
  tell.id = "id";
  tell.method = "say";
  tell.generation = TestNode::generation(2);
  bytes.clear();
  wire::encode(bytes, tell);
  on(2, bytes);
  bytes.clear();
  wire::encode_empty(bytes, wire::Kind::goodbye);
  on(1, bytes);
  tell.generation = TestNode::generation(1);
  bytes.clear();
  wire::encode(bytes, tell);
  on(2, bytes);
  EXPECT_EQ(node_.plane->inspect().status().counters["stale_messages"], 1U);
}

TEST_F(FrontDoorTest, TheLastSessionOfASenderTakesItsMarksAlong) {
  const auto on = [&](std::uint32_t connection, const auto& envelope) {
    std::string bytes;
    wire::encode(bytes, envelope);
    pass(node_, [&] { node_.plane->front().on_frame(connection, false, bytes); });
  };
  const auto leave = [&](std::uint32_t connection) {
    std::string bytes;
    wire::encode_empty(bytes, wire::Kind::goodbye);
    pass(node_, [&] { node_.plane->front().on_frame(connection, false, bytes); });
  };
  wire::Hello hello;
  hello.sender = 5;
  hello.wants_table = true;
  on(1, hello);
  on(2, hello);
  leave(2);
  wire::Message tell;
  tell.kind = wire::Kind::tell;
  tell.flags = wire::kFlagGreeted;
  tell.type = "echo";
  tell.id = "id";
  tell.method = "say";
  tell.generation = TestNode::generation(2);
  on(1, tell);
  leave(1);
  on(3, hello);
  tell.generation = TestNode::generation(1);
  on(3, tell);
  EXPECT_EQ(node_.plane->inspect().status().counters["stale_messages"], 0U);
}

// Replies of any size: no frame is longer than a client takes.
TEST_F(FrontDoorTest, FramesKeepTheirLimit) {
  greet();
  const std::string big(wire::kPayloadBytesMax, 'x');
  const std::string small(60'000, 'y');
  std::string frames[4] = {ask(1, "say", 0, small), ask(2, "say", 0, big), ask(3, "say", 0, small),
                           ask(4, "say", 0, big)};
  pass(node_, [&] {
    for (const std::string& bytes : frames) {
      node_.plane->front().on_frame(kClient, false, bytes);
    }
  });
  std::size_t replies = 0;
  for (const std::string& bytes : node_.wire.front[kClient]) {
    EXPECT_LE(bytes.size(), wire::kFrameBytesMax);
  }
  replies = received().of(wire::Kind::reply).size();
  EXPECT_EQ(replies, 4U);
}

TEST_F(FrontDoorTest, ABareAskGetsAnImplicitSession) {
  frame(ask(1));
  const Envelopes got = received();
  ASSERT_EQ(got.of(wire::Kind::reply).size(), 1U);
  EXPECT_EQ(got.all[0].reply.payload, "hi");
  EXPECT_EQ(node_.plane->front().size(), 1U);
}

TEST_F(FrontDoorTest, ImplicitSessionsHaveABoundOnOpenAsks) {
  frame(ask(0, "silence"));
  for (int i = 1; i < 65; ++i) {
    later(15ms);
    frame(ask(i, "silence"));
  }
  wire::Message tell;
  tell.type = "echo";
  tell.method = "say";
  std::string bytes;
  wire::encode(bytes, tell);
  frame(bytes);
  EXPECT_EQ(node_.plane->inspect().status().counters.at("tells_dropped"), 0U);
  const Envelopes got = received();
  ASSERT_EQ(got.of(wire::Kind::error).size(), 1U);
  EXPECT_EQ(got.all[0].reply.code, static_cast<std::uint16_t>(Errc::overloaded));
}

TEST_F(FrontDoorTest, GreetedWithoutSessionIsToldToGreet) {
  frame(ask(1, "say", wire::kFlagGreeted));
  EXPECT_EQ(received().of(wire::Kind::no_session).size(), 1U);
  EXPECT_EQ(node_.plane->front().size(), 0U);
}

TEST_F(FrontDoorTest, OverCreditIsRefusedAndCounted) {
  (void)greet();
  for (int i = 0; i < 9; ++i) frame(ask(i, "silence"));
  const Envelopes got = received();
  ASSERT_EQ(got.of(wire::Kind::error).size(), 1U);
  EXPECT_EQ(got.of(wire::Kind::error)[0].reply.code, static_cast<std::uint16_t>(Errc::overloaded));
  EXPECT_EQ(node_.plane->inspect().status().counters.at("over_credit"), 1U);
}

TEST_F(FrontDoorTest, ALinkThatIsBehindSlowsAndThenPausesItsSenders) {
  (void)greet();
  pass(node_, [&] {
    node_.plane->cluster().connect(info_of(2));
    node_.owner("far", key_of(2));
  });
  wire::Message tell;
  tell.flags = wire::kFlagGreeted;
  tell.type = "far";
  tell.id = "id";
  tell.method = "say";
  std::string bytes;
  for (int i = 0; i < 4; ++i) wire::encode(bytes, tell);
  const auto credits = [&] { return received().of(wire::Kind::credit).size(); };
  frame(bytes);
  EXPECT_EQ(credits(), 1U);
  frame(bytes);
  later(1s);
  pass(node_);
  EXPECT_EQ(credits(), 0U);
  EXPECT_EQ(node_.plane->inspect().status().counters.at("tells_dropped"), 0U);
}

TEST_F(FrontDoorTest, ACreditedClientThatWaitsForAnswersIsNeverStuck) {
  wire::Credit credit = greet().credit;
  std::uint64_t used = 0;
  for (int round = 0; round < 100; ++round) {
    int sent = 0;
    for (; used < credit.envelopes; ++used) {
      frame(ask(sent++ % 100));
    }
    ASSERT_GT(sent, 0) << "no credit left in round " << round;
    const Envelopes got = received();
    ASSERT_TRUE(got.of(wire::Kind::error).empty());
    for (const wire::Envelope& envelope : got.of(wire::Kind::credit)) {
      ASSERT_EQ(wire::decode(envelope, credit), Errc::ok);
    }
  }
}

// Asks that end by their deadline give their credit back as well.
TEST_F(FrontDoorTest, TimedOutAsksGiveTheirCreditBack) {
  (void)greet();
  for (int i = 0; i < 8; ++i) frame(ask(i, "silence"));
  EXPECT_TRUE(received().of(wire::Kind::credit).empty());
  later(1100ms);
  pass(node_);
  const Envelopes got = received();
  EXPECT_EQ(got.of(wire::Kind::error).size(), 8U);
  EXPECT_FALSE(got.of(wire::Kind::credit).empty());
}

// A client that went over its bytes once was refused for ever after.
TEST_F(FrontDoorTest, OneExcessDoesNotEndTheSession) {
  (void)greet();
  const std::string large(900'000, 'x');
  std::size_t refused = 0;
  for (int i = 0; i < 60; ++i) {
    frame(ask(i % 100, "silence", 0, large));
    refused += received().of(wire::Kind::error).size();
  }
  later(1100ms);
  pass(node_);
  (void)received();
  frame(ask(1));
  EXPECT_EQ(received().of(wire::Kind::reply).size(), 1U);
  EXPECT_GT(refused, 0U);
}

TEST_F(FrontDoorTest, MalformedFramesAreAnsweredAndHarmless) {
  frame("\xc1 nonsense");
  EXPECT_EQ(received().of(wire::Kind::error).size(), 1U);
  frame(ask(1));
  EXPECT_EQ(received().of(wire::Kind::reply).size(), 1U);
}

TEST_F(FrontDoorTest, SilentClientsAreClosed) {
  (void)greet();
  later(9s);
  pass(node_);
  EXPECT_EQ(node_.plane->front().size(), 0U);
  EXPECT_EQ(node_.wire.kicked.size(), 1U);
}

// Cutting the connection right after the reply would lose what is still in the socket.
TEST_F(FrontDoorTest, SilenceCountsFromTheLastReply) {
  pass(node_, [&] { node_.host("late"); });
  (void)greet();
  wire::Message message;
  message.kind = wire::Kind::ask;
  message.correlation.opaque = "\x01";
  message.type = "late";
  message.id = "id";
  message.method = "say";
  message.time_left_ms = 60'000;
  std::string bytes;
  wire::encode(bytes, message);
  frame(bytes);
  later(9s);
  pass(node_);
  pass(node_, [&] { node_.own("late"); });
  ASSERT_EQ(received().of(wire::Kind::reply).size(), 1U);

  later(7s);
  pass(node_);
  EXPECT_EQ(node_.wire.kicked.size(), 0U);
  later(2s);
  pass(node_);
  EXPECT_EQ(node_.wire.kicked.size(), 1U);
}

TEST_F(FrontDoorTest, ALeavingNodeKeepsASilentClientThatHasABacklog) {
  (void)greet();
  later(7s);
  node_.wire.behind = true;
  pass(node_, [&] { node_.plane->front().say_goodbye(); });
  later(2s);
  pass(node_);
  EXPECT_EQ(node_.wire.kicked.size(), 0U);
}

// Each message blocks the pass for 200 ms and is answered with 1 MB.
class SlowAndLarge final : public Entity {
 public:
  explicit SlowAndLarge(std::atomic<Time>& pulse) : pulse_(pulse) {}
  void handle(Delivery& delivery) override {
    pulse_ = pulse_.load() + 200ms;
    (void)delivery.port.answer({Errc::ok, {}, std::string(1'000'000, 'x')});
  }

 private:
  std::atomic<Time>& pulse_;
};

TEST_F(FrontDoorTest, QueuedAsksOfASlowInlineHandlerWaitForTheirReader) {
  std::atomic<Time> pulse = now_;
  DataConfig slow;
  slow.pulse = &pulse;
  TestNode node(2, slow);
  wire::Hello hello;
  hello.sender = 5;
  std::string greeting;
  wire::encode(greeting, hello);
  pass(node, [&] {
    node.host_type("echo", [&](const Context&) { return std::make_unique<SlowAndLarge>(pulse); });
    node.own("echo");
    node.plane->front().on_frame(kClient, false, greeting);
  });
  std::string asks;
  for (int i = 0; i < 100; ++i) asks += ask(i, "say", wire::kFlagGreeted);
  node.wire.full = true;
  pass(node, [&] {
    node.plane->look(pulse);
    node.plane->front().on_frame(kClient, false, asks);
    node.plane->look(pulse);
  });
  for (int i = 0; i < 20; ++i) pass(node);
  EXPECT_EQ(node.plane->parts().sessions.on_connection(kClient)->in_flight, 95U);
}

}  // namespace
}  // namespace shardbus::runtime::front_door_test
