// ClusterControl and event subscriptions on real nodes.
#include <gmock/gmock.h>

#include <future>
#include <set>

#include "integration/control/cluster.hpp"

namespace shardbus::test {
namespace {

ClusterEvent await_event(EventSubscription& events, const std::string& kind) {
  for (int i = 0; i < 200; ++i) {
    const ClusterEvents batch = events.next(100ms).value();
    for (const ClusterEvent& event : batch.events) {
      if (event.kind == kind) return event;
    }
  }
  return {};
}

struct TwoNodes : testing::Test {
  TwoNodes() {
    host(a).check();
    host(b).check();
    EXPECT_TRUE(eventually([&] { return std::ranges::count(owners(b), 'b') == 4; }));
    a.wait_ready(20s, 2).check();
  }

  Node a = start("a");
  Node b = start("b", &a);
};

TEST_F(TwoNodes, PagesListEachEntityOnceWithItsOwner) {
  const Client client = client_of(b);
  const ClusterControl control = client.control();
  std::set<std::string> ids{"", std::string("\0\xff", 2), "\xff"};
  for (int i = 0; i < 20; ++i) ids.insert(std::to_string(i));
  for (const std::string& id : ids) EXPECT_TRUE(client.entity("total", id).activate().value());
  EXPECT_EQ(client.entity("total", "cart-42").shard_id().value(), 76U % 8);

  for (const std::uint32_t limit : {1U, 7U, 23U}) {
    std::vector<std::string> listed;
    ActiveEntityPage page;
    do {
      page = control.entities("total", page.next, limit).value();
      ASSERT_EQ(page.entities.size(), std::min<std::size_t>(limit, ids.size() - listed.size()));
      for (const ActiveEntity& one : page.entities) {
        listed.push_back(one.id);
        EXPECT_EQ(control.owner_for("total", one.id).value().owner, one.node);
      }
    } while (page.next);
    EXPECT_THAT(listed, testing::ElementsAreArray(ids));
  }
  const auto stats = control.stats().value();
  ASSERT_EQ(stats.size(), 2U);
  EXPECT_EQ(stats[0].types.at(0).active + stats[1].types.at(0).active, ids.size());
  EXPECT_EQ(stats[1].shards_owned, 4U);
}

TEST_F(TwoNodes, BadQueriesHaveTypedErrors) {
  const ClusterControl control = a.control();
  EXPECT_EQ(control.owner_for("none", "x").error().code(), Errc::no_such_type);
  EXPECT_EQ(control.allocations("none").error().code(), Errc::no_such_type);
  EXPECT_EQ(control.entities("none").error().code(), Errc::no_such_type);
  EXPECT_EQ(control.entities("total", {}, 1001).error().code(), Errc::invalid_argument);
  EXPECT_EQ(control.stats("c").error().code(), Errc::no_such_node);
  EXPECT_EQ(control.subscribe({false, false}).error().code(), Errc::invalid_argument);
  a.stop();
  EXPECT_EQ(control.handoffs().error().code(), Errc::stopped);
}

TEST_F(TwoNodes, EventsFollowEntitiesShardsAndMembers) {
  auto entities = a.control().subscribe({.cluster = false, .entities = true}).value();
  auto cluster = a.control().subscribe().value();
  const std::string id = "x reason=\n\xff";
  const ShardAllocation home = a.control().owner_for("total", id).value();
  const std::string other = home.owner == "a" ? "b" : "a";
  ASSERT_TRUE(a.entity("total", id).activate().value());
  const ClusterEvent activated = await_event(entities, "entity.activated");
  EXPECT_EQ(std::tie(activated.id, activated.node), std::tie(id, home.owner));
  ASSERT_TRUE(a.entity("total", id).passivate().value());
  EXPECT_EQ(await_event(entities, "entity.deactivated").reason, "requested");

  ASSERT_TRUE(order(a, {"total", home.shard, other}));
  const ClusterEvent moved = await_event(cluster, "shard.moved");
  EXPECT_EQ(std::tie(moved.shard, moved.from, moved.to), std::tie(home.shard, home.owner, other));
  b.leave(20s).check();
  EXPECT_EQ(await_event(cluster, "member.removed").node, "b");
}

TEST(Events, ASlowSubscriberLearnsThatItMissedSome) {
  Node node = start("a");
  host(node).check();
  node.wait_ready(20s).check();
  auto events = node.control().subscribe({.cluster = false, .entities = true}).value();
  for (int i = 0; i < 8200; ++i) (void)node.entity("total", std::to_string(i)).activate().value();
  const ClusterEvents first = events.next(0ms).value();
  EXPECT_TRUE(first.missed);
  EXPECT_EQ(first.events.at(0).id, "8");
  const ClusterEvents second = events.next(0ms).value();
  EXPECT_FALSE(second.missed);
  EXPECT_EQ(second.events.at(0).id, "1008");
}

std::promise<Completion<>> suspended;

struct Suspends {
  static Task<> handle(const int& /*message*/, Context& context) {
    co_await context.callback([](Completion<> done) { suspended.set_value(std::move(done)); });
  }
};

TEST(Handoffs, AreListedAndLimitedByTheTypesConcurrency) {
  suspended = {};
  const TypeOptions options{.shard_count = 8, .rebalance = {.concurrency = 1}};
  Node a = start("a", nullptr, {.handoff_timeout = 600s});  // so that the move is not put off
  a.host<Suspends>("total", options, on<int>("wait")).check();
  a.wait_ready(20s).check();
  ASSERT_EQ(a.entity("total", "foobar").shard_id().value(), 0U);  // the first to be rebalanced
  a.entity("total", "foobar").tell("wait", 0).check();
  const Completion<> resume = suspended.get_future().get();

  Node b = start("b", &a);
  b.host<Suspends>("total", options, on<int>("wait")).check();
  std::vector<ShardHandoff> open;
  // Without the limit, other moves would start once this one is 200 ms old.
  ASSERT_TRUE(eventually([&] {
    open = b.control().handoffs().value_or(open);
    return !open.empty() && open[0].elapsed > 400ms;
  }));
  EXPECT_EQ(open[0].from + open[0].to + open[0].reason, "abbalance");
  EXPECT_EQ(owners(a), "aaaaaaaa");
  resume();
  EXPECT_TRUE(eventually([&] { return owners(a) == "bbbbaaaa"; }));
}

}  // namespace
}  // namespace shardbus::test
