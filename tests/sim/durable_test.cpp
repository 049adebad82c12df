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
  for (const char* what : {"transfers",
                           "batches",
                           "credits",
                           "dead_letters",
                           "reminders",
                           "checked_reads",
                           "leased_reads",
                           "operations_retried",
                           "failed_handlers",
                           "asks_between_accounts",
                           "passivations",
                           "states_loaded",
                           "events_replayed",
                           "leases_refused",
                           "stale_commits",
                           "late_commits",
                           "unacknowledged_commits",
                           "store_errors",
                           "worker_turns",
                           "worker_asks",
                           "worker_tells",
                           "worker_discards",
                           "workers_lost"}) {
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
