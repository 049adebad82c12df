// Handlers that await each other, under two kinds of planned change that random seeds seldom hit.
#include <gtest/gtest.h>

#include "sim/world.hpp"

namespace shardbus::sim {
namespace {

using namespace std::chrono_literals;

WorldConfig busy_waiters(std::uint64_t seed, const HostedType& type) {
  WorldConfig config;
  config.seed = seed;
  config.machines = 2;
  config.types = {type};
  config.lossless = true;
  config.workload.entities = 40;
  config.workload.pace = 3ms;
  config.workload.patient = true;
  config.workload.features.waits = true;
  config.workload.features.behaviour.methods = {
      {std::string(kWait), MethodAccess::exclusive, 0, true}};
  return config;
}

// The time is below handoff_timeout, so a move that ends by force fails this.
void expect_everything_handled(World& world) {
  world.quiet();
  ASSERT_TRUE(world.run_for(3s)) << world.broken().value_or("");
  EXPECT_EQ(world.unfinished(), "");
  EXPECT_GT(world.ledger().activity().at("awaits"), 10U);
}

TEST(Waiting, AShardMovesBackAndForth) {
  World world(busy_waiters(1, {"cart", 1}));
  world.network().configure({.delay_max = 3ms});
  world.start(0, true);
  world.start(1, false);
  for (int i = 0; i < 1000 && world.run_for(1ms); ++i) {
    world.order(
        {coordinator::OrderKind::move, world.node(i % 2).name, {"cart", ShardId{0}}, {}, {}});
  }
  expect_everything_handled(world);
}

TEST(Waiting, TheNodeOfTheOnlyWorkerLeaves) {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    SCOPED_TRACE(seed);
    const HostedType type{.name = "cart", .shard_count = 16, .attached = true};
    World world(busy_waiters(seed, type));
    world.start(0, true);
    world.start(1, false);
    world.add_worker(type, true);
    ASSERT_TRUE(world.run_for(500ms)) << world.broken().value_or("");
    world.begin_stop(world.node(world.node(0).offered.empty() ? 1 : 0));
    expect_everything_handled(world);
  }
}

}  // namespace
}  // namespace shardbus::sim
