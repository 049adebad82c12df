// Credit under pressure, reports between nodes, and asks that wait for their client to read.
#include "plane_fixture.hpp"
#include "wire/pressure_codec.hpp"

namespace shardbus::runtime {
namespace {

constexpr std::uint32_t kLimit = 640;

DataConfig small_buffers() {
  DataConfig config;
  config.buffered_messages = kLimit;
  config.client_credit = 128;
  return config;
}

std::string message_to(std::string_view id, wire::Kind kind = wire::Kind::tell,
                       std::string_view method = "say") {
  wire::Message message;
  message.kind = kind;
  message.flags = wire::kFlagGreeted;
  if (kind == wire::Kind::ask) message.correlation.opaque = "\x01";
  message.type = "echo";
  message.id = id;
  message.method = method;
  message.time_left_ms = kind == wire::Kind::ask ? 1000 : 0;
  std::string bytes;
  wire::encode(bytes, message);
  return bytes;
}

// The owner's handlers run only when the test says so. The gateway hosts nothing.
class BackpressureTest : public PlaneTest {
 protected:
  struct Sender {
    TestNode* node = nullptr;
    std::uint32_t connection = 0;
    std::uint64_t used = 0, granted = 0;
    PressureNotices notices{};
  };

  BackpressureTest() : owner_(1, small_buffers(), &pool_), gateway_(2, small_buffers()) {
    pass(owner_, [&] {
      owner_.plane->cluster().connect(info_of(2));
      owner_.plane->links().on_connected(key_of(2));
      owner_.host("echo");
      owner_.own("echo");
    });
    pass(gateway_, [&] {
      gateway_.plane->cluster().connect(info_of(1));
      gateway_.plane->links().on_connected(key_of(1));
      gateway_.owner("echo", key_of(1));
    });
    step();
  }
  void carry(TestNode& from, TestNode& to) {
    pass(to, [&] {
      for (const auto& [node, frame] : std::exchange(from.wire.link, {})) {
        to.plane->peers().on_frame(1, frame);
      }
      for (const auto& [node, frame] : std::exchange(from.wire.peer, {})) {
        to.plane->links().on_frame(from.plane->config().self.key, frame);
      }
    });
  }
  void step() {
    later(60ms);
    for (int i = 0; i < 3; ++i) {
      carry(gateway_, owner_);
      carry(owner_, gateway_);
    }
  }
  void send(Sender& sender, const std::string& frame) {
    pass(*sender.node,
         [&] { sender.node->plane->front().on_frame(sender.connection, false, frame); });
  }
  static void read(Sender& sender) {
    const Envelopes got(std::exchange(sender.node->wire.front[sender.connection], {}));
    for (const wire::Envelope& envelope : got.all) {
      wire::Welcome welcome;
      wire::PressureReport report;
      if (envelope.kind == wire::Kind::welcome) (void)wire::decode(envelope, welcome);
      if (envelope.kind == wire::Kind::credit) (void)wire::decode(envelope, welcome.credit);
      if (envelope.kind == wire::Kind::pressure && wire::decode(envelope, report) == Errc::ok) {
        sender.notices = report.notices;
      }
      sender.granted = std::max(sender.granted, welcome.credit.envelopes);
    }
  }
  Sender greet(TestNode& node, wire::Hello hello = {}) {
    Sender sender{&node, ++connections_};
    hello.sender = 100 + connections_;
    std::string frame;
    wire::encode(frame, hello);
    send(sender, frame);
    read(sender);
    return sender;
  }
  // Uses all credit that comes within three seconds. Returns how many tells that was.
  std::uint64_t flood(Sender& sender, std::string_view id = "slow", bool distinct = false) {
    const std::uint64_t before = sender.used;
    for (int round = 0; round < 50; ++round) {
      std::string frame;
      for (; sender.used < sender.granted; ++sender.used) {
        frame += message_to(std::string(id) + (distinct ? std::to_string(sender.used) : ""));
      }
      wire::encode_empty(frame, wire::Kind::ping);
      send(sender, frame);
      step();
      read(sender);
    }
    return sender.used - before;
  }
  void work() {
    while (!pool_.jobs.empty()) pass(owner_, [&] { pool_.run(); });
    step();
  }
  std::uint64_t counted(const std::string& name) {
    return owner_.plane->inspect().status().counters.at(name) +
           gateway_.plane->inspect().status().counters.at(name);
  }
  Errc tell_from(TestNode& node, std::string_view id, bool from_entity = false) {
    Errc outcome = Errc::ok;
    pass(node, [&] { outcome = node.plane->tell({"echo", id, "say", {}, {}, from_entity}); });
    return outcome;
  }

  LateExecutor pool_;
  TestNode owner_, gateway_;
  std::uint32_t connections_ = 0;
};

TEST_F(BackpressureTest, ASenderStopsAtTheLimitAndResumesOnEitherNode) {
  for (TestNode* node : {&owner_, &gateway_}) {
    for (const bool distinct : {false, true}) {
      Sender sender = greet(*node);
      const std::uint64_t sent = flood(sender, "slow", distinct);
      EXPECT_GE(sent, kLimit);
      EXPECT_LE(sent, kLimit + 128);
      EXPECT_EQ(flood(sender, "slow", distinct), 0U);
      work();
      read(sender);
      EXPECT_EQ(sender.granted, sender.used + 128);
    }
  }
  EXPECT_EQ(counted("tells_dropped"), 0U);
}

TEST_F(BackpressureTest, OthersKeepTheirRoom) {
  Sender sender = greet(gateway_);
  (void)flood(sender);
  EXPECT_EQ(tell_from(gateway_, "slow"), Errc::overloaded);
  EXPECT_EQ(tell_from(gateway_, "other"), Errc::ok);
  Sender newcomer = greet(gateway_);
  EXPECT_EQ(newcomer.granted, 64U) << "until it has shown what it sends";
  send(newcomer, message_to("other"));
  step();
  read(newcomer);
  EXPECT_EQ(newcomer.granted, 129U);
}

TEST_F(BackpressureTest, EntitiesHaveHalfAsMuchAgain) {
  Sender sender = greet(gateway_);
  std::uint64_t queued = flood(sender);
  for (; tell_from(gateway_, "slow", true) == Errc::ok; ++queued) {
    carry(gateway_, owner_);
    carry(owner_, gateway_);
    ASSERT_LT(queued, 2 * kLimit);
  }
  EXPECT_EQ(queued, kLimit * 3 / 2);
  work();
  EXPECT_EQ(tell_from(gateway_, "slow", true), Errc::ok);
  EXPECT_EQ(counted("tells_dropped"), 0U);
}

TEST_F(BackpressureTest, AWorkerKeepsItsCreditAndGetsReports) {
  wire::Hello hello;
  hello.role = wire::Role::worker;
  hello.lifecycle = hello.pressure = true;
  Sender worker = greet(gateway_, hello);
  EXPECT_EQ(flood(worker), 50U * 128);
  EXPECT_EQ(worker.notices, (PressureNotices{{"echo", "slow", Pressure::overflow}}));
  work();
  read(worker);
  EXPECT_TRUE(worker.notices.empty());
  EXPECT_EQ(counted("tells_dropped"), 0U);
}

TEST_F(BackpressureTest, AWorkerWithoutReportsIsSlowedButNeverStopped) {
  wire::Hello hello;
  hello.role = wire::Role::worker;
  Sender worker = greet(owner_, hello);
  (void)flood(worker);
  EXPECT_EQ(flood(worker), 25U * 64);
  EXPECT_EQ(counted("tells_dropped"), 0U);
}

TEST_F(BackpressureTest, AReportEndsWithItsConnection) {
  Sender sender = greet(gateway_);
  (void)flood(sender);
  pass(gateway_, [&] { gateway_.plane->links().on_disconnected(key_of(1)); });
  EXPECT_EQ(tell_from(gateway_, "slow"), Errc::ok);
}

TEST_F(BackpressureTest, AsksWaitWhileTheirClientDoesNotRead) {
  Sender reader = greet(gateway_);
  gateway_.wire.full = true;
  std::string frame;
  for (int i = 0; i < 16; ++i) frame += message_to("id", wire::Kind::ask, "big");
  send(reader, frame);
  carry(gateway_, owner_);
  for (int i = 0; i < 5; ++i) {
    pass(owner_, [&] { pool_.run(); });
    while (!pool_.jobs.empty()) pass(owner_, [&] { pool_.run(); });
    carry(owner_, gateway_);
    step();
  }
  send(reader, frame + message_to("id"));
  step();
  EXPECT_EQ(counted("delivered"), 16U);
  frame.clear();
  wire::encode_empty(frame, wire::Kind::goodbye);
  send(reader, frame);
  step();
  EXPECT_EQ(counted("delivered"), 17U) << "the tell behind them was accepted";
}

TEST_F(BackpressureTest, AsksThatWaitForEachOtherAllStart) {
  Sender asker = greet(owner_);
  std::string frame;
  for (int i = 0; i < 100; ++i) frame += message_to("id", wire::Kind::ask, "silence");
  send(asker, frame);
  for (int i = 0; i < 4; ++i) step();
  EXPECT_EQ(counted("delivered"), 100U);
}

TEST_F(BackpressureTest, TellsBehindTheWaitingAsksOfAnImplicitSessionAreKept) {
  Sender bare{&owner_, 9};
  const auto ungreeted = [](std::string frame) {
    frame[2] = 0;  // the flags
    return frame;
  };
  owner_.wire.full = true;
  for (int i = 0; i < 6; ++i) {
    send(bare, ungreeted(message_to("id", wire::Kind::ask, "big")));
    work();
  }
  for (int i = 0; i < 500; ++i) send(bare, ungreeted(message_to("id")));
  EXPECT_EQ(counted("delivered"), 5U);
  pass(owner_, [&] { owner_.plane->abandon(Errc::stopped, "the node stops"); });
  EXPECT_EQ(counted("tells_dropped"), 500U) << "until the node stops";
}

TEST_F(BackpressureTest, QueuedAsksReserveNothingAfterALargeReply) {
  Sender asker = greet(owner_);
  send(asker, message_to("id", wire::Kind::ask, "big"));
  work();
  std::string frame;
  for (int i = 0; i < 127; ++i) frame += message_to("id", wire::Kind::ask, "big");
  send(asker, frame);
  EXPECT_EQ(counted("delivered"), 128U);
}

TEST_F(BackpressureTest, AClientIsDisconnectedOnlyIfItStopsReadingWithMuchUnread) {
  Sender asker = greet(owner_);
  std::string frame;
  // The node expects small replies, so it starts them all.
  DataParts& parts = owner_.plane->parts();
  parts.entities.table.kind(*parts.catalog.find("echo")).methods.of("big").replies.on_reply(1);
  for (int i = 0; i < 100; ++i) frame += message_to(std::to_string(i), wire::Kind::ask, "big");
  send(asker, frame);
  owner_.wire.full = true;
  work();
  EXPECT_EQ(counted("kicked"), 0U);
  for (int i = 0; i < 12; ++i) step();
  EXPECT_EQ(counted("kicked"), 1U);
}

// An inline handler that takes 10 ms of the pulse.
class Slow final : public Entity {
 public:
  explicit Slow(std::atomic<Time>& pulse) : pulse_(pulse) {}
  void handle(Delivery& /*delivery*/) override { pulse_ = pulse_.load() + 10ms; }

 private:
  std::atomic<Time>& pulse_;
};

TEST_F(PlaneTest, SlowInlineHandlersYieldToTheNextPass) {
  std::atomic<Time> pulse{now_};
  DataConfig config;
  config.pulse = &pulse;
  TestNode node(1, config);
  std::string frame;
  wire::encode(frame, wire::Hello{});
  for (int i = 0; i < 100; ++i) frame += message_to("id");
  pass(node, [&] {
    node.host_type("echo", [&](const Context&) { return std::make_unique<Slow>(pulse); });
    node.own("echo");
    node.plane->look(now_);
    node.plane->front().on_frame(1, false, frame);
  });
  const Time begin = now_;
  EXPECT_EQ(pulse.load() - begin, 40ms);
  while (node.plane->next_deadline() <= now_) {
    now_ = pulse;
    pass(node);
  }
  EXPECT_EQ(pulse.load() - begin, 1s);
}

}  // namespace
}  // namespace shardbus::runtime
