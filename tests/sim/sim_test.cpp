// Seeds that must hold, and broken rules that must be noticed.
#include <gtest/gtest.h>

#include "shardbus/entity.hpp"
#include "sim/breaks.hpp"
#include "sim/growth.hpp"
#include "sim/minimise.hpp"
#include "sim/runner.hpp"
#include "sim/world.hpp"

namespace shardbus::sim {
namespace {

constexpr std::uint64_t kSeeds = 300;
constexpr std::uint64_t kSeedsToNotice = 500;
constexpr std::uint64_t kPolicySeeds = 40;

// One case per block of seeds, so that a failure names few.
class Seeds : public testing::TestWithParam<std::uint64_t> {};

TEST_P(Seeds, Hold) {
  Activity activity;
  for (std::uint64_t seed = GetParam(); seed < GetParam() + 30; ++seed) {
    ScenarioOptions options;
    options.seed = seed;
    const ScenarioResult result = run_scenario(options);
    ASSERT_FALSE(result.broken) << "seed " << seed << ": " << *result.broken
                                << "\nreplay: shardbus-sim --seeds 1 --seed " << seed << " --trace";
    activity.insert(result.activity.begin(), result.activity.end());
  }
  // An invariant holds trivially if nothing exercises it.
  for (const char* what :
       {"smart_client_messages", "simple_client_messages", "worker_turns", "awaits_in_shard",
        "passivations", "timer_ticks", "increments_retried", "flood_tells", "stalled_lookups"}) {
    EXPECT_TRUE(activity.contains(what)) << what;
  }
}

INSTANTIATE_TEST_SUITE_P(Blocks, Seeds, testing::Range<std::uint64_t>(1, kSeeds + 1, 30));

class Policies : public testing::TestWithParam<downing::Rules> {};

TEST_P(Policies, Hold) {
  for (std::uint64_t seed = 1; seed <= kPolicySeeds; ++seed) {
    ScenarioOptions options;
    options.seed = seed;
    options.downing = GetParam();
    const ScenarioResult result = run_scenario(options);
    ASSERT_FALSE(result.broken) << downing::to_text(GetParam()) << ", seed " << seed << ": "
                                << *result.broken;
  }
}

INSTANTIATE_TEST_SUITE_P(Beside, Policies,
                         testing::Values(downing::Rules{DowningPolicy::static_quorum},
                                         downing::Rules{DowningPolicy::keep_oldest},
                                         downing::Rules{DowningPolicy::keep_oldest, 0, false},
                                         downing::Rules{DowningPolicy::down_all},
                                         downing::Rules{DowningPolicy::lease_majority}));

// The side of the oldest gave the term again by evidence; its tables and those of the other side
// are not of one reign.
TEST(Mended, OneTermOfTwoSidesIsNoReign) {
  ScenarioOptions options;
  options.seed = 320351;
  options.plain = true;
  options.machines = 8;
  options.calm = true;
  options.downing = {DowningPolicy::keep_oldest, 0, false};
  const ScenarioResult result = run_scenario(options);
  EXPECT_FALSE(result.broken) << *result.broken;
}

// Each of two was told that the other one is dead. An operator who says so of both lies.
TEST(Mended, OneOfTwoSidesIsEndedBeforeTheOtherIsConfirmed) {
  ScenarioOptions options;
  options.seed = 200239;
  options.plain = true;
  options.machines = 2;
  const ScenarioResult result = run_scenario(options);
  EXPECT_FALSE(result.broken) << *result.broken;
}

// Message 2 is handled at one node, and then message 1 at `late_at`, under one reign's generations.
bool order_breaks(bool rival, NodeKey late_at) {
  LedgerConfig config;
  config.entities = {"e0"};
  config.overlap_allowed = config.two_sides = true;
  config.has_rival = [rival](NodeKey) { return rival; };
  Ledger ledger(config);
  const Ticket first = ledger.told({NodeKey{9}});
  const Ticket second = ledger.told({NodeKey{9}});
  ledger.handled(NodeKey{1}, {Term{1}, NodeKey{1}, 1}, second, 1);
  ledger.handled(late_at, {Term{1}, NodeKey{1}, 2}, first, 1);
  return ledger.broken().has_value();
}

TEST(Order, IsWaivedOnlyBetweenTheCopiesOfTwoSides) {
  EXPECT_FALSE(order_breaks(true, NodeKey{2}));
  EXPECT_TRUE(order_breaks(true, NodeKey{1}));
  EXPECT_TRUE(order_breaks(false, NodeKey{2}));
}

class Acknowledger final : public Entity {
  void handle(Delivery& delivery) override { (void)delivery.port.answer({}); }
};

// Each reply makes a node ask its own entity again, without any time passing. Returns what broke.
std::string ask_in_a_chain(std::uint64_t asks) {
  WorldConfig config;
  config.machines = 1;
  config.types = {{"chain", 1}};
  std::function<void(Caller&)> ask = [&](Caller& caller) {
    caller.ask({"chain", "id", "next", {}}, milliseconds(1000), [&](const ReplyView& reply) {
      if (reply.ok() && --asks > 0) ask(caller);
    });
  };
  World world(config);
  EntityType type;
  type.name = "chain";
  type.options.shard_count = 1;
  type.create = [](const Context&) { return std::make_unique<Acknowledger>(); };
  world.replace_workload({type});
  world.start(0, true);
  world.run_for(std::chrono::seconds(3));
  world.call_from(0, ask);
  return world.broken().value_or(std::to_string(asks) + " left");
}

TEST(BusyLoop, WorkBeyondTheBudgetOfOnePassIsNone) {
  EXPECT_EQ(ask_in_a_chain(20'000), "0 left");
}

TEST(BusyLoop, WorkWithoutEndIsOne) {
  EXPECT_EQ(ask_in_a_chain(UINT64_MAX), "a asks to be woken at once, for ever");
}

TEST(Replay, ASeedGivesTheSameRunTwice) {
  for (const std::uint64_t seed : {3U, 17U, 42U}) {
    ScenarioOptions options;
    options.seed = seed;
    options.hash_trace = true;
    EXPECT_EQ(run_scenario(options).trace_hash, run_scenario(options).trace_hash) << seed;
  }
}

TEST(Replay, TheNumberOfThreadsChangesNothing) {
  RunOptions options;
  options.seeds = 12;
  options.twice_every = 5;
  const RunReport alone = run_seeds(options, {});
  options.jobs = 3;
  const RunReport together = run_seeds(options, {});
  EXPECT_FALSE(alone.broken_seed) << alone.broken;
  EXPECT_EQ(alone.runs, 12U);
  EXPECT_EQ(alone.twice, 2U);
  EXPECT_EQ(alone.events, together.events);
  EXPECT_EQ(alone.messages, together.messages);
  EXPECT_EQ(marks_text(alone.marks), marks_text(together.marks));
}

TEST(Replay, TheLowestBrokenSeedIsNamed) {
  RunOptions options;
  options.seeds = 200;
  options.scenario.break_name = "tell-lost";
  const RunReport alone = run_seeds(options, {});
  options.jobs = 3;
  const RunReport together = run_seeds(options, {});
  ASSERT_TRUE(alone.broken_seed);
  EXPECT_EQ(alone.broken_seed, together.broken_seed);
  EXPECT_EQ(alone.broken, together.broken);
  EXPECT_EQ(alone.events, together.events);
}

TEST(Replay, KeepingGoingListsEveryBrokenSeed) {
  RunOptions options;
  options.seeds = 4;
  options.scenario.break_name = "order-swapped";
  options.keep_going = true;
  const RunReport report = run_seeds(options, {});
  EXPECT_EQ(report.runs, 4U);
  EXPECT_EQ(report.broken_seed, 1U);
  EXPECT_EQ(report.also_broken.size(), 3U);
}

TEST(Faults, LeavingOneOutChangesNoOther) {
  const auto begun = [](const std::set<int>& without) {
    ScenarioOptions options;
    options.seed = 3;
    options.without = without;
    const ScenarioResult result = run_scenario(options);
    std::vector<std::string> lines;
    for (const PlannedFault& fault : result.plan) lines.push_back(describe(fault));
    return std::pair(lines, result.faults);
  };
  const auto [all, count] = begun({});
  const auto [rest, fewer] = begun({1, 2});
  EXPECT_EQ(all, rest);
  ASSERT_GT(count, 2U);
  EXPECT_EQ(fewer, count - 2);
}

TEST(Minimise, ASmallerFormStillBreaks) {
  ScenarioOptions options;
  options.break_name = "lower-term-repeated";
  while (!run_scenario(options).broken) ++options.seed;
  const Minimised found = minimise(options, [](const std::string&) {});
  ASSERT_TRUE(found.result.broken);
  EXPECT_LE(found.result.plan.size() - found.options.without.size(), 8U);
  const ScenarioResult again = run_scenario(found.options);
  EXPECT_EQ(again.broken, found.result.broken);
}

// Of one sender, in a cluster of four times the nodes: no list in every digest.
TEST(Growth, ASendersBytesDoNotGrowWithTheMembers) {
  const auto told = [](const std::string&) {};
  const GrowthResult small = measure_growth({3, 64}, told);
  const GrowthResult large = measure_growth({12, 64}, told);
  for (const GrowthResult& result : {small, large}) {
    for (const Duration time :
         {result.formed, result.joined_settled, result.crashed_settled, result.decider_settled}) {
      EXPECT_GT(time, Duration{});
      EXPECT_LT(time, std::chrono::seconds(10));
    }
    EXPECT_NEAR(result.digests_per_second, 5, 1);
    EXPECT_NEAR(result.sent_per_second, result.received_per_second, 1);
  }
  EXPECT_LT(large.received_per_second / 11, 1.25 * small.received_per_second / 2);
}

TEST(Operations, ADoubleApplicationIsNamed) {
  RunOptions options;
  options.seeds = 50;
  options.scenario.break_name = "operation-renamed";
  const std::string broken = run_seeds(options, {}).broken;
  const std::string what = broken.substr(0, broken.find('\n'));
  EXPECT_NE(what.find("applied increment"), std::string::npos) << what;
  EXPECT_TRUE(what.ends_with("twice")) << what;
}

class Breaks : public testing::TestWithParam<std::string> {};

TEST_P(Breaks, AreNoticed) {
  for (std::uint64_t seed = 1; seed <= kSeedsToNotice; ++seed) {
    ScenarioOptions options;
    options.seed = seed;
    options.break_name = GetParam();
    if (run_scenario(options).broken) return;
  }
  FAIL() << GetParam() << " went unnoticed";
}

std::vector<std::string> break_names() {
  std::vector<std::string> names;
  for (const Break& known : all_breaks()) {
    // DurableSeeds.CatchEachBrokenRuleOfSubscriptions also checks how those are noticed.
    if (!breaks_named(known.name).concerns_subscriptions()) names.emplace_back(known.name);
  }
  return names;
}

INSTANTIATE_TEST_SUITE_P(All, Breaks, testing::ValuesIn(break_names()), [](const auto& test) {
  std::string name = test.param;
  for (char& c : name) {
    if (c == '-') c = '_';
  }
  return name;
});

}  // namespace
}  // namespace shardbus::sim
