#include "unit/runtime/data/plane_fixture.hpp"

namespace shardbus::runtime {
namespace {

// Says who it is, and who its maker said it was.
class Named final : public Entity {
 public:
  explicit Named(const Context& context) : made_as_(context.id()) {}
  void handle(Delivery& delivery) override {
    const std::string id(delivery.context->id());
    (void)delivery.port.answer({Errc::ok, {}, id + " " + std::string(made_as_)});
  }

 private:
  std::string_view made_as_;  // lasts as long as the entity does
};

class HostsTest : public PlaneTest {
 protected:
  static std::vector<std::string> ids() {
    std::vector<std::string> all;
    for (int i = 0; i < 100; ++i) all.push_back("entity " + std::to_string(i));
    return all;
  }
  // Twice, so that nobody has only just been made.
  void expect_names(TestNode& node, const std::function<void()>& work) {
    pass(node, [&] {
      node.host_type("named",
                     [](const Context& context) { return std::make_unique<Named>(context); });
      node.own("named");
    });
    for (int round = 0; round < 2; ++round) {
      std::map<std::string, Outcome> outcomes;
      pass(node, [&] {
        for (const std::string& id : ids())
          node.ask({"named", id, "who", {}}, 1000ms, outcomes[id]);
      });
      pass(node, work);
      for (const auto& [id, outcome] : outcomes) EXPECT_EQ(outcome.payload, id + " " + id);
    }
  }
};

TEST_F(HostsTest, EachHandlerOfAPassHasTheContextOfItsEntity) {
  TestNode node(1);
  expect_names(node, [] {});
}

TEST_F(HostsTest, EachHandlerOfThePoolHasTheContextOfItsEntity) {
  LateExecutor pool;
  TestNode node(1, {}, &pool);
  expect_names(node, [&] { pool.run(); });
}

class Refusing final : public Entity {
 public:
  void handle(Delivery& delivery) override {
    (void)delivery.port.fail(Errc::no_such_method, delivery.method);
  }
};

// Nobody hears of it otherwise, as of a misspelt method.
TEST_F(HostsTest, ATellThatItsEntityRefusesIsCounted) {
  TestNode node(1);
  pass(node, [&] {
    node.host_type("refusing", [](const Context&) { return std::make_unique<Refusing>(); });
    node.own("refusing");
    EXPECT_EQ(node.plane->tell({"refusing", "one", "shuot", {}}), Errc::ok);
  });
  const auto counters = node.plane->inspect().status().counters;
  EXPECT_EQ(counters.at("tells_dropped"), 1U);
  EXPECT_EQ(counters.at("handler_failures"), 0U);
}

// Tells another entity whenever it saves its state, which nobody forbids.
class Chatty final : public Entity {
 public:
  explicit Chatty(const Context& context) : via_(context.messenger()) {}
  void handle(Delivery&) override {}
  bool save(std::string& state) override {
    (void)via_->tell({"chatty", "new " + std::to_string(++told_), "hear", {}});
    state = "s";
    return true;
  }

 private:
  std::shared_ptr<Messenger> via_;
  int told_ = 0;
};

// It was made at once, among those that were just being looked through.
TEST_F(HostsTest, WhatASaveTellsWaitsUntilItHasReturned) {
  LateExecutor pool;
  TestNode node(1, {}, &pool);
  pass(node, [&] {
    node.host_type("chatty",
                   [](const Context& context) { return std::make_unique<Chatty>(context); });
    node.own("chatty");
    for (const std::string& id : ids()) {
      EXPECT_EQ(node.plane->tell({"chatty", id, "hear", {}}), Errc::ok);
    }
  });
  pass(node, [&] { pool.run(); });
  pass(node, [&] {
    std::uint64_t entities = 0;
    for (const ShardLoad& load : node.plane->inspect().loads("chatty")) entities += load.entities;
    EXPECT_EQ(entities, ids().size());
  });
  pass(node, [&] { pool.run(); });
  EXPECT_GT(node.plane->inspect().status().entities, ids().size());
}

// What waits for a handler was bounded in number only.
class HostsRoomTest : public HostsTest {
 protected:
  static constexpr std::size_t kPayload = 1'000'000;
  // Tells one entity more than there is room for, and gives how many were taken.
  std::uint64_t fill(TestNode& node, bool from_callback) {
    const std::string payload(kPayload, 'x');
    std::uint64_t taken = 0;
    const auto tell = [&](const ReplyView&) {
      for (int i = 0; i < 100; ++i) {
        taken += node.plane->tell({"echo", "one", "m", payload}) == Errc::ok ? 1 : 0;
      }
    };
    pass(node, [&] {
      node.host("echo");
      node.own("echo");
      from_callback ? (void)node.plane->ask({"echo", "two", "m", {}}, 1000ms, tell) : tell({});
    });
    EXPECT_EQ(node.plane->inspect().status().counters["tells_dropped"], 0U)
        << "who told them heard of it";
    return taken;
  }
};

TEST_F(HostsRoomTest, OfThePoolIsBoundedInBytes) {
  LateExecutor pool;
  TestNode node(1, {}, &pool);
  EXPECT_EQ(fill(node, false), node.plane->config().buffered_bytes / kPayload);
  auto counters = node.plane->inspect().status().counters;
  EXPECT_GT(counters["local_waiting_bytes"], 60 * kPayload);
  EXPECT_LE(counters["local_waiting_bytes"], counters["local_waiting_bytes_limit"]);
  pass(node, [&] { pool.run(); });
  EXPECT_EQ(node.plane->inspect().status().counters["local_waiting_bytes"], 0U);
}

TEST_F(HostsRoomTest, OfThePassIsBoundedInBytes) {
  TestNode node(1);
  EXPECT_EQ(fill(node, true), node.plane->config().buffered_bytes / kPayload);
  EXPECT_EQ(node.plane->inspect().status().counters["local_waiting_bytes"], 0U);
}

}  // namespace
}  // namespace shardbus::runtime
