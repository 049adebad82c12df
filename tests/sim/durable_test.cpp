// A sample of the durable seeds, and the broken stores that they must catch.
#include <gmock/gmock.h>

#include "base/model/features.hpp"
#include "sim/bank.hpp"
#include "sim/runner.hpp"

namespace shardbus::sim {
namespace {

RunOptions durable_seeds(std::uint64_t seeds, std::string break_name = {}) {
  RunOptions options;
  options.seeds = seeds;
  options.scenario.durable = true;
  options.scenario.break_name = std::move(break_name);
  return options;
}

TEST(DurableSeeds, Hold) {
  const RunReport report = run_seeds(durable_seeds(50), {});
  ASSERT_FALSE(report.broken_seed) << "--durable --seed " << *report.broken_seed << report.broken;
  // An invariant holds trivially if nothing exercises it.
  for (const char* what : {"transfers",       "batches",
                           "credits",         "dead_letters",
                           "reminders",       "checked_reads",
                           "leased_reads",    "operations_retried",
                           "failed_handlers", "asks_between_accounts",
                           "passivations",    "states_loaded",
                           "events_replayed", "leases_refused",
                           "stale_commits",   "late_commits",
                           "large_commits",   "unacknowledged_commits",
                           "store_errors",    "worker_turns",
                           "worker_asks",     "worker_tells",
                           "worker_discards", "workers_lost"}) {
    EXPECT_TRUE(report.activity.contains(what)) << what;
  }
  for (const char* what :
       {"rejections", "rejections_repeated", "cancelled_asks", "answers_despite_cancel",
        "local_signals", "worker_signals", "worker_turns_aborted", "worker_refusals",
        "coalesced_reads", "handlers_at_limit"}) {
    EXPECT_TRUE(report.activity.contains(what)) << what;
  }
}

TEST(DurableSeeds, HoldOnTwoNodesUnderLeaseMajority) {
  RunOptions options = durable_seeds(20);
  options.scenario.machines = 2;
  options.scenario.downing = {DowningPolicy::lease_majority};
  const RunReport report = run_seeds(options, {});
  EXPECT_FALSE(report.broken_seed) << "seed " << *report.broken_seed << ": " << report.broken;
}

// In this seed, a worker without slots has a long backlog in which many handlers fail.
TEST(DurableSeeds, SendShortRunsWhileHandlersFail) {
  RunOptions options = durable_seeds(1);
  options.first = 895426785174;
  options.scenario.enqueue = true;
  const RunReport report = run_seeds(options, {});
  ASSERT_FALSE(report.broken_seed) << report.broken;
  EXPECT_LT(report.activity.at("worker_skips"), report.activity.at("worker_turns"));
}

TEST(DurableSeeds, CatchARemovedEpochCheck) {
  EXPECT_THAT(run_seeds(durable_seeds(200, "epoch-unchecked"), {}).broken,
              testing::ContainsRegex("committed under a stale epoch|is a stale read"));
}

TEST(DurableSeeds, CatchAReplyBeforeItsCommit) {
  RunOptions options = durable_seeds(20, "reply-before-commit");
  options.scenario.plain = true;  // on nodes; workers have their own test
  EXPECT_THAT(run_seeds(options, {}).broken,
              testing::HasSubstr("released a reply before its commit"));
}

TEST(DurableSeeds, HoldWhenTheDatabaseRollsBack) {
  RunOptions options = durable_seeds(15);
  options.scenario.rollbacks = true;
  const RunReport report = run_seeds(options, {});
  EXPECT_FALSE(report.broken_seed) << "seed " << *report.broken_seed << ": " << report.broken;
  EXPECT_TRUE(report.activity.contains("lost_postings"));
}

// Without rollbacks, any `history_changed` breaks a seed.
TEST(DurableSeeds, FollowersMayBeginWithoutAnEvent) {
  for (const bool rollbacks : {false, true}) {
    RunOptions options = durable_seeds(15);
    options.first = 51;
    options.scenario.followers = true;
    options.scenario.rollbacks = rollbacks;
    const RunReport report = run_seeds(options, {});
    EXPECT_FALSE(report.broken_seed) << "seed " << *report.broken_seed << ": " << report.broken;
    EXPECT_TRUE(report.activity.contains("anchored_pages")) << rollbacks;
  }
}

TEST(DurableSeeds, HoldWhenTheDatabaseRefusesRows) {
  RunOptions options = durable_seeds(15);
  options.scenario.refusals = true;
  const RunReport report = run_seeds(options, {});
  EXPECT_FALSE(report.broken_seed) << "seed " << *report.broken_seed << ": " << report.broken;
  for (const char* what : {"refused_requests", "refused_bystanders", "dead_letters"})
    EXPECT_TRUE(report.activity.contains(what)) << what;
}

TEST(DurableSeeds, HoldForWatchers) {
  RunOptions options = durable_seeds(15);
  options.scenario.watches = options.scenario.splits = true;
  const RunReport report = run_seeds(options, {});
  EXPECT_FALSE(report.broken_seed) << "seed " << *report.broken_seed << ": " << report.broken;
  EXPECT_TRUE(report.activity.contains("watched_values"));
}

// Some seeds are caught first by another check, for a missing credit.
TEST(DurableSeeds, CatchARemovedHistoryCheck) {
  const auto is_named = testing::ContainsRegex("lost in a failover|stale epoch");
  RunOptions options = durable_seeds(1, "history-unchecked");
  for (options.first = 2; options.first <= 200; ++options.first) {
    if (testing::Value(run_seeds(options, {}).broken, is_named)) return;
  }
  FAIL() << "no seed has noticed a write under a lost lease";
}

TEST(DurableSeeds, CatchAMessageWithoutItsTimeline) {
  EXPECT_THAT(run_seeds(durable_seeds(400, "timeline-unnamed"), {}).broken,
              testing::ContainsRegex("credits a debit that was lost|a credit is not applied"));
}

TEST(DurableSeeds, CatchEachBrokenRuleOfSubscriptions) {
  for (const char* rule : {"cursor-unstored", "mark-unstored", "sweep-skipped", "trim-unspared"}) {
    EXPECT_THAT(run_seeds(durable_seeds(50, rule), {}).broken,
                testing::ContainsRegex("the mirror (got|lacks) revision"))
        << rule;
  }
}

class LostDatabase : public testing::TestWithParam<StoreWeather::Outage> {
 protected:
  static WorldConfig config() {
    WorldConfig config;
    config.machines = 3;
    config.durable = true;
    config.types = {
        {"cart", 255, {.persistence = Persistence::state, .store = Database::kIdentity}}};
    config.data.traits.features = features_of({}, {});
    config.workload.entities = 16;
    config.workload.pace = milliseconds(200);
    return config;
  }

  void SetUp() override {
    bank_.emplace(world_);
    for (int i = 0; i < 3; ++i) world_.start(i, i == 0);
    run(5000);
    ASSERT_EQ(leases(1), 85U);
  }
  void run(int ms) { ASSERT_TRUE(world_.run_for(milliseconds(ms))) << *world_.broken(); }
  std::uint64_t leases(int machine) {
    return world_.node(machine).data().inspect().status().counters.at("leases");
  }

  std::optional<Bank> bank_;
  World world_{config()};
};

TEST_P(LostDatabase, OthersTakeTheShardsOfANodeThatIsCutOff) {
  world_.database().set_weather(1, {GetParam()});
  run(8000);
  EXPECT_EQ(leases(0) + leases(2), 255U);
  world_.database().set_weather(1, {});
  run(20'000);
  EXPECT_EQ(leases(1), 85U);
}

TEST_P(LostDatabase, NothingMovesIfNoNodeReachesIt) {
  world_.database().set_weather(Database::kAllMachines, {GetParam()});
  for (int step = 0; step < 150; ++step) {
    if (step == 70) world_.database().set_weather(Database::kAllMachines, {});
    run(200);
    for (int i = 0; i < 3; ++i) ASSERT_EQ(owned_shards(world_.node(i).data()).size(), 85U) << step;
  }
  EXPECT_EQ(leases(1), 85U);
}

INSTANTIATE_TEST_SUITE_P(Outages, LostDatabase,
                         testing::Values(StoreWeather::Outage::refuses,
                                         StoreWeather::Outage::silent));

std::string broken_in_workers(std::string break_name) {
  RunOptions options = durable_seeds(200, std::move(break_name));
  options.scenario.workers = true;
  return run_seeds(options, {}).broken;
}

TEST(DurableWorkers, CatchAReplyBeforeItsCommit) {
  EXPECT_THAT(broken_in_workers("reply-before-commit"),
              testing::HasSubstr("released a reply before its commit"));
}

TEST(DurableWorkers, CatchTheOutputOfADiscardedActivation) {
  EXPECT_THAT(broken_in_workers("stale-output"),
              testing::HasSubstr("released a message before its commit"));
}

TEST(DurableWorkers, HoldThroughADeployment) {
  RunOptions options = durable_seeds(20);
  options.scenario.versions = true;
  const RunReport report = run_seeds(options, {});
  EXPECT_FALSE(report.broken_seed) << "seed " << *report.broken_seed << ": " << report.broken;
  for (const char* what : {"upgraded_accounts", "new_methods", "redeliveries", "workers_lost"})
    EXPECT_TRUE(report.activity.contains(what)) << what;
}

// On virtual time. One move after the other would take 128 commits of at least 30 ms on average.
TEST(DurableMoves, ShareTheirCommits) {
  using namespace std::chrono_literals;
  WorldConfig config;
  config.machines = 2;
  config.durable = true;
  config.types = {{"cart", 256, {.persistence = Persistence::state, .store = Database::kIdentity}}};
  config.data.traits.features = features_of({}, {});
  config.workload.entities = 8;
  config.workload.pace = 200ms;
  std::optional<Bank> bank;
  World world(config);
  bank.emplace(world);
  world.database().set_weather(Database::kAllMachines, {.delay = 30ms});
  world.start(0, true);
  world.start(1, false);
  ASSERT_TRUE(world.run_for(3s)) << *world.broken();
  EXPECT_EQ(owned_shards(world.node(1).data()).size(), 128U);
  world.leave(1);
  ASSERT_TRUE(world.run_for(1s)) << *world.broken();
  EXPECT_EQ(owned_shards(world.node(0).data()).size(), 256U);
}

}  // namespace
}  // namespace shardbus::sim
