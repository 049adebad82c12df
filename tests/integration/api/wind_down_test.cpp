// A leave first finishes the work that would fail once the node's entities have moved.
#include <gtest/gtest.h>

#include <shardbus/control.hpp>
#include <shardbus/define.hpp>
#include <shardbus/port_wait.hpp>
#include <shardbus/store.hpp>

#include "durable_fixture.hpp"

namespace wind_down_test {

using namespace shardbus;
using namespace std::chrono_literals;
using test::eventually;

constexpr int kRooms = 16;  // some of them are in every shard

struct Desk {
  std::promise<ReplyPort<int>> port;
  std::atomic<bool> booking = false, open = false, move_refused = false;
};

struct Move {
  std::string order = "move", type = "room", node = "b";
  std::uint32_t shard = 0;
  MSGPACK_DEFINE_MAP(order, type, node, shard)
};

struct Keep {};
struct Clean {};
struct Refuse {};
struct Arm {};
struct Chore {};
struct Price {};
struct Book {};

struct Room {
  static constexpr auto kDefinition =
      define("room", method<Keep, int>("keep"), method<Clean, int>("clean"),
             method<Refuse, int>("refuse"), method<Arm, int>("arm"), method<Chore, int>("chore"));

  explicit Room(Desk* shared) : desk(shared) {}
  Task<> handle(const Keep& /*message*/, Context& context, const ReplyPort<int>& port) const {
    desk->port.set_value(port);
    while (!desk->open) co_await context.sleep(1ms);
  }
  int handle(const Clean& /*message*/) { return ++state; }
  static int handle(const Refuse& /*message*/) { throw Rejected("declined"); }
  static int handle(const Arm& /*message*/, Context& context) {
    context.set_timer("chore", 1s, "chore", Chore{});
    return 0;
  }
  Task<int> handle(const Chore& /*message*/, Context& context) const {
    while (!desk->move_refused) co_await context.sleep(1ms);
    co_return 0;
  }

  Desk* desk;
  int state = 0;
};

struct Canary : Room {
  static constexpr auto kDefinition =
      define("room", method<Keep, int>("keep"), method<Clean, int>("clean"),
             method<Refuse, int>("refuse"), method<Arm, int>("arm"), method<Chore, int>("chore"),
             method<Price, int>("price"), method<Book, int>("book"));

  using Room::handle;
  using Room::Room;
  static int handle(const Price& /*message*/) { return 1; }
  Task<int> handle(const Book& /*message*/, Context& context) const {
    desk->booking = true;
    while (!desk->open) co_await context.sleep(1ms);
    int total = 0;
    for (int i = 0; i < kRooms; ++i) {
      const auto room = context.entity<Canary>(std::to_string(i));
      total += (co_await room.ask_async(Price{}, 120s)).value();
    }
    co_return total;
  }
};

// Answers in turn from a thread of its own, a timer and a reminder.
struct Batch {
  static constexpr auto kDefinition =
      define("room", method<Keep, int>("keep"), method<Clean, int>("clean"));

  explicit Batch(Desk* /*shared*/) {}
  void handle(const Keep& /*message*/, Context& context, const ReplyPort<int>& port) {
    if (++state % 3 == 0) {
      thread = std::jthread([port, count = state] { (void)port.answer(count); });
      return;
    }
    waiting = port;
    state % 3 == 1 ? context.set_timer("flush", 1ms, "clean", Clean{})
                   : context.set_reminder("flush", 1ms, "clean", Clean{});
  }
  int handle(const Clean& /*message*/) {
    if (const auto port = std::exchange(waiting, {})) port->answer(state).check();
    return state;
  }

  int state = 0;
  std::optional<ReplyPort<int>> waiting;
  std::jthread thread;
};

// The parameter is the number of handler threads.
class WindDown : public testing::TestWithParam<std::uint32_t> {
 protected:
  template <class Entity>
  Node start(const char* name, std::uint32_t shards) {
    NodeOptions options{.name = name, .listen = "tcp://127.0.0.1:0", .workers = GetParam()};
    options.log = [this](LogLevel, std::string_view, std::string_view text) {
      if (text.find("kept reply port") != std::string_view::npos) desk_.move_refused = true;
    };
    options.handoff_timeout = handoff_timeout_;
    options.store.custom = store_;
    options.store.lease_time = 60s;
    if (!seed_.empty()) options.seeds = {seed_};
    Node node = Node::start(options).value();
    if (seed_.empty()) seed_ = node.listen_address();
    const EntityType type = defined_type<Entity>({.shard_count = shards}, construct_with(&desk_));
    node.host(port_wait_ ? with_port_wait(type, *port_wait_) : type).check();
    node.wait_ready(60s, ++members_).check();
    lobby(node).ask(Clean{}, 60s).value();
    return node;
  }
  static TypedRef<Canary> lobby(const Node& node) { return node.entity<Canary>("lobby"); }
  template <class Message>
  static std::future<Result<int>> ask(const Node& node) {
    return std::async(std::launch::async, [&node] { return lobby(node).ask(Message{}, 120s); });
  }
  static std::future<Status> leave(Node& node, milliseconds deadline) {
    return std::async(std::launch::async, [&node, deadline] { return node.leave(deadline); });
  }

  Desk desk_;
  milliseconds handoff_timeout_ = 60s;
  std::optional<milliseconds> port_wait_;

 private:
  std::shared_ptr<Store> store_ = open_store({.url = "memory"}, "shardbus").value();
  std::string seed_;
  std::uint32_t members_ = 0;
};

TEST_P(WindDown, ADurableEntityStaysUntilItHasAnsweredItsKeptPort) {
  Node a = start<Room>("a", 1);
  const Node b = start<Room>("b", 1);
  desk_.open = true;
  auto reply = ask<Keep>(b);
  const ReplyPort<int> port = desk_.port.get_future().get();
  lobby(b).ask(Clean{}, 60s).value();  // so the handler has ended
  auto left = leave(a, 120s);
  EXPECT_EQ(left.wait_for(1s), std::future_status::timeout);
  EXPECT_EQ(lobby(b).ask(Clean{}, 60s).value(), 4);
  port.answer(7).check();
  EXPECT_EQ(reply.get().value(), 7);
  EXPECT_EQ(left.get().text(), "");
}

TEST_P(WindDown, SoDoesOneWhoseHandlerEndsDuringTheLeave) {
  Node a = start<Room>("a", 1);
  const Node b = start<Room>("b", 1);
  auto reply = ask<Keep>(b);
  const ReplyPort<int> port = desk_.port.get_future().get();
  auto left = leave(a, 120s);
  EXPECT_EQ(left.wait_for(500ms), std::future_status::timeout);
  desk_.open = true;
  EXPECT_EQ(left.wait_for(500ms), std::future_status::timeout);
  port.answer(7).check();
  EXPECT_EQ(reply.get().value(), 7);
  EXPECT_EQ(left.get().text(), "");
}

TEST_P(WindDown, AMoveSparesAPortForTheDeclaredTime) {
  handoff_timeout_ = 1s;
  port_wait_ = 120s;
  const Node a = start<Room>("a", 1);
  const Node b = start<Room>("b", 1);
  desk_.open = true;
  auto reply = ask<Keep>(b);
  const ReplyPort<int> port = desk_.port.get_future().get();
  lobby(b).ask(Clean{}, 60s).value();
  ASSERT_TRUE(
      eventually([&a] { return a.entity("$node", "").ask<void>("order", Move{}).has_value(); }));
  ASSERT_TRUE(eventually([this] { return desk_.move_refused.load(); }));
  port.answer(7).check();
  EXPECT_EQ(reply.get().value(), 7);
}

TEST_P(WindDown, AMoveAlsoSparesThePortWhileATimerRuns) {
  handoff_timeout_ = 2s;
  port_wait_ = 120s;
  const Node a = start<Room>("a", 1);
  const Node b = start<Room>("b", 1);
  desk_.open = true;
  auto reply = ask<Keep>(b);
  const ReplyPort<int> port = desk_.port.get_future().get();
  lobby(b).ask(Arm{}, 60s).value();
  ASSERT_TRUE(
      eventually([&a] { return a.entity("$node", "").ask<void>("order", Move{}).has_value(); }));
  ASSERT_TRUE(eventually([this] { return desk_.move_refused.load(); }));
  port.answer(7).check();
  EXPECT_EQ(reply.get().value(), 7);
}

TEST_P(WindDown, NoKeptPortFailsWhileTheShardMovesBackAndForth) {
  port_wait_ = 120s;
  Node a = start<Batch>("a", 1);
  const Node b = start<Batch>("b", 1);
  std::vector<std::jthread> callers(kRooms);
  for (int id = 0; std::jthread & caller : callers) {
    caller =
        std::jthread([room = b.entity<Batch>(std::to_string(id++))](const std::stop_token& stop) {
          for (int count = 1; !stop.stop_requested(); ++count) {
            const Result<int> reply = room.ask(Keep{}, 120s);
            ASSERT_TRUE(reply.has_value()) << reply.error().message();
            ASSERT_EQ(*reply, count);
          }
        });
  }
  for (int move = 0; move < 20; ++move) {
    const std::string to = move % 2 == 0 ? "b" : "a";
    ASSERT_TRUE(eventually(
        [&] { return a.entity("$node", "").ask<void>("order", Move{.node = to}).has_value(); }));
    ASSERT_TRUE(eventually([&] { return a.control().owner_for("room", "0").value().owner == to; }));
    for (int i = 0; i < 6; ++i) lobby(b).ask(Keep{}, 120s).value();
  }
  EXPECT_EQ(a.leave(120s).text(), "");
}

TEST_P(WindDown, ALateReplyDoesNotFailWithARejectionThatWasQueued) {
  const Node a = start<Room>("a", 1);
  auto reply = ask<Keep>(a);
  const ReplyPort<int> port = desk_.port.get_future().get();
  const auto settle = [&a] { a.entity<Room>("other").ask(Clean{}, 60s).value(); };
  lobby(a).tell(Refuse{}).check();
  settle();
  port.answer(7).check();
  settle();
  desk_.open = true;
  EXPECT_EQ(reply.get().value(), 7);
}

TEST_P(WindDown, TheHandlerOfACanaryReachesItsNewMethodsOnOtherNodes) {
  const Node old = start<Room>("old", 4);
  Node canary = start<Canary>("canary", 4);
  auto reply = ask<Book>(old);
  ASSERT_TRUE(eventually([this] { return desk_.booking.load(); }));
  auto left = leave(canary, 60s);
  EXPECT_EQ(left.wait_for(1s), std::future_status::timeout);
  desk_.open = true;
  EXPECT_EQ(reply.get().value(), kRooms);
  EXPECT_EQ(left.get().text(), "");
}

INSTANTIATE_TEST_SUITE_P(Threads, WindDown, testing::Values(0, 2));

}  // namespace wind_down_test
