// A sample of the durable seeds, and the broken stores that they must catch.
#include <gmock/gmock.h>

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
  const RunReport report = run_seeds(durable_seeds(100), {});
  ASSERT_FALSE(report.broken_seed) << "--durable --seed " << *report.broken_seed << report.broken;
  // An invariant holds trivially if nothing exercises it.
  for (const char* what :
       {"transfers", "credits", "dead_letters", "reminders", "checked_reads", "leased_reads",
        "operations_retried", "failed_handlers", "asks_between_accounts", "passivations",
        "states_loaded", "events_replayed", "leases_refused", "stale_commits", "late_commits",
        "unacknowledged_commits", "store_errors"}) {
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
  EXPECT_THAT(run_seeds(durable_seeds(20, "reply-before-commit"), {}).broken,
              testing::HasSubstr("released a reply before its commit"));
}

}  // namespace
}  // namespace shardbus::sim
