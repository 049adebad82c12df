// Custom partitioners, custom allocation strategies and rebalance policies on real nodes.
#include <gmock/gmock.h>

#include <atomic>

#include "integration/control/cluster.hpp"

namespace shardbus::test {
namespace {

NodeOptions with_functions(const std::string& partitioner = "number") {
  NodeOptions options;
  options.partitioners = {{"total", partitioner, [](std::string_view id, std::uint32_t) {
                             return static_cast<std::uint32_t>(std::stoi(std::string(id)));
                           }}};
  options.allocation_strategies = {
      {"modulo",
       [](const AllocationRequest& in) {
         return in.candidates[in.shard % in.candidates.size()].name;
       }},
      {"nobody", [](const AllocationRequest&) { return "nobody"; }},
      {"throws", [](const AllocationRequest&) -> std::string { throw 1; }}};
  return options;
}

bool not_ready_because(const Node& node, const std::string& text) {
  return eventually([&] { return node.wait_ready(1ms).text().find(text) != std::string::npos; });
}

TEST(CustomPlacement, WorksThroughACoordinatorThatHostsNothing) {
  const TypeOptions options{.shard_count = 4, .allocation_strategy = "modulo"};
  Node a = start("a", nullptr, with_functions());
  Node b = start("b", &a, with_functions());
  host(b, options).check();
  ASSERT_TRUE(eventually([&] { return owners(a) == "bbbb"; }));
  const Client client = client_of(a);
  for (const char* id : {"0", "1", "2", "3"})
    EXPECT_EQ(client.entity("total", id).ask<int>("add", 1).value(), 1);

  Node c = start("c", &a, with_functions());
  host(c, options).check();
  ASSERT_TRUE(eventually([&] { return owners(a) == "bcbc"; }));
  for (std::uint32_t shard = 0; shard < 4; ++shard) {
    const EntityRef entity = client.entity("total", std::to_string(shard));
    EXPECT_EQ(entity.shard_id().value(), shard);
    EXPECT_EQ(entity.ask<int>("add", 1).value(), 2);
  }
  EXPECT_EQ(a.control().entities("total").value().entities.at(1).node, "c");

  for (const char* id : {"4", "not a number"}) {
    for (const EntityRef& entity : {client.entity("total", id), b.entity("total", id)}) {
      const auto refused = entity.ask<int>("add", 1);
      ASSERT_FALSE(refused);
      EXPECT_THAT(refused.error().message(),
                  testing::ContainsRegex("invalid_argument.*partitioner"));
      EXPECT_EQ(entity.shard_id().error().code(), Errc::invalid_argument);
    }
  }
}

TEST(CustomPlacement, AJoinerNeedsTheFunctionsInUse) {
  Node a = start("a", nullptr, with_functions());
  host(a, {.shard_count = 4, .allocation_strategy = "modulo"}).check();
  ASSERT_TRUE(eventually([&] { return owners(a) == "aaaa"; }));
  EXPECT_TRUE(not_ready_because(start("b", &a), "has 'number', node 'b' has the standard hash"));
  EXPECT_TRUE(not_ready_because(start("c", &a, with_functions("v2")), "node 'c' has 'v2'"));
  NodeOptions options = with_functions();
  options.allocation_strategies.clear();
  EXPECT_TRUE(not_ready_because(start("d", &a, options), "'modulo', which node 'd' lacks"));
}

TEST(CustomPlacement, ATypeWaitsUntilEveryMemberHasItsFunctions) {
  Node a = start("a");
  Node b = start("b", &a, with_functions());
  host(b).check();
  ASSERT_TRUE(not_ready_because(b, "node 'a' has the standard hash"));
  EXPECT_EQ(owners(a), "");
  a.leave(20s).check();
  EXPECT_TRUE(eventually([&] { return owners(b) == "bbbbbbbb"; }));
}

TEST(CustomPlacement, AFailingStrategyIsLoggedAndReplaced) {
  for (const char* id : {"nobody", "throws"}) {
    std::atomic<bool> logged = false;
    NodeOptions options = with_functions();
    options.log = [&](LogLevel, std::string_view event, std::string_view) {
      if (event == "coordinator.planner_failed") logged = true;
    };
    Node a = start("a", nullptr, options);
    host(a, {.shard_count = 2, .allocation_strategy = id}).check();
    EXPECT_TRUE(eventually([&] { return owners(a) == "aa" && logged; }));
  }
}

TEST(CustomPlacement, APartitionerThatChangesItsAnswerDoesNotBreakEviction) {
  std::uint32_t calls = 0;
  const auto changing = [&](std::string_view, std::uint32_t count) { return ++calls % count; };
  Node a = start("a", nullptr, {.partitioners = {{"total", "changing", changing}}});
  host(a, {.lifecycle = {.max_active = 1}}).check();
  for (const char* id : {"x", "y", "z"})
    EXPECT_EQ(a.entity("total", id).ask<int>("add", 1).value(), 1);
  EXPECT_TRUE(eventually([&] { return a.control().stats().value()[0].types.at(0).active == 1; }));
}

TEST(CustomPlacement, AnIdIsAlsoRefusedIfItArrivedBeforeItsType) {
  std::atomic<Errc> code = Errc::ok;
  Node a = start("a", nullptr, with_functions());
  a.entity("total", "99").ask<void>("add", 1, 5s, [&](const auto& r) { code = r.error().code(); });
  host(a).check();
  EXPECT_TRUE(eventually([&] { return code == Errc::invalid_argument; }));
}

TEST(CustomPlacement, BadSettingsAreRefused) {
  EXPECT_THROW(start("a", nullptr, with_functions("two words")), ResultError);
  EXPECT_THROW(start("a", nullptr, {.partitioners = {{"total", "empty", {}}}}), ResultError);
  Node a = start("a");
  EXPECT_THAT(host(a, {.allocation_strategy = "unknown"}).text(), testing::HasSubstr("'unknown'"));
  EXPECT_EQ(host(a, {.rebalance = {.threshold = 0}}).code(), Errc::invalid_argument);
}

void expect_after_join(const TypeOptions& options, const std::string& expected) {
  Node a = start("a", nullptr, with_functions());
  host(a, options).check();
  ASSERT_TRUE(eventually([&] { return owners(a) == "aaaaaaaa"; }));
  Node b = start("b", &a, with_functions());
  host(b, options).check();
  b.wait_ready(20s, 2).check();
  ASSERT_TRUE(eventually([&] { return owners(a) == expected; })) << owners(a);
  std::this_thread::sleep_for(100ms);
  EXPECT_EQ(owners(a), expected);
  a.leave(20s).check();
  EXPECT_TRUE(eventually([&] { return owners(b) == "bbbbbbbb"; }));
}

TEST(Rebalance, NoneMovesShardsOnlyOffALeavingNode) {
  expect_after_join({.shard_count = 8, .rebalance = RebalancePolicy::none()}, "aaaaaaaa");
}

TEST(Rebalance, StopsAtTheThreshold) {
  expect_after_join({.shard_count = 8, .rebalance = {.threshold = 4}}, "bbaaaaaa");
  expect_after_join(
      {.shard_count = 8, .allocation_strategy = "modulo", .rebalance = {.threshold = 3}},
      "ababaaaa");
}

}  // namespace
}  // namespace shardbus::test
