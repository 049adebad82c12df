#include <gtest/gtest.h>

#include "base/model/features.hpp"
#include "sim/world.hpp"

namespace shardbus::sim {

namespace {

using namespace std::chrono_literals;

// It learns no new map, so the fences of its clients would miss the new shard.
TEST(ASplit, WaitsForANodeThatHasLeftButMayStillForward) {
  WorldConfig config;
  config.machines = 3;
  config.types = {{"cart", 6}};
  config.data.traits.features.emplace_back(kPartitionsFeature);
  World world(config);
  for (int i = 0; i < 3; ++i) world.start(i, i == 0);
  ASSERT_TRUE(world.run_for(2s));
  const auto& control = world.node(0).control();
  world.leave(2);
  for (int i = 0; i < 100'000 && control.members().members.size() == 3; ++i)
    ASSERT_TRUE(world.run_for(50us));
  world.pause(2);
  ASSERT_TRUE(world.run_for(100ms));
  world.order({coordinator::OrderKind::split, {}, {"cart", ShardId{5}}, {}, {}});
  ASSERT_TRUE(world.run_for(500ms));
  EXPECT_EQ(control.table().types.at(0).map.version, 0U);
  world.resume(2);
  ASSERT_TRUE(world.run_for(7s));
  EXPECT_EQ(control.table().types.at(0).map.version, 1U);
}

// It publishes nothing more, and its last digest may have been lost.
TEST(TheLastMember, ConfirmsARemovalAfterItHasLeft) {
  WorldConfig config;
  config.machines = 2;
  config.types = {{"cart", 6}};
  config.data.traits.features = features_of({}, {});
  World world(config);
  for (int i = 0; i < 2; ++i) world.start(i, i == 0);
  ASSERT_TRUE(world.run_for(2s));
  for (int i = 0; i < 2; ++i) world.begin_stop(world.node(i));
  control::ControlPlane& last = world.node(0).control();
  for (int i = 0; i < 100'000 && !last.marks().has(Mark::last_leaves); ++i)
    ASSERT_TRUE(world.run_for(10us));
  Digest question;
  question.cluster_id = last.cluster_id();
  question.from = world.node(1).info;
  last.on_message(world.here(world.node(0)) + 1s, question.from.key, question);
  const std::vector<control::ControlOutput> outputs = last.take_outputs();
  ASSERT_EQ(outputs.size(), 1U);
  const MemberSet& set = std::get<Digest>(std::get<control::SendControl>(outputs[0]).message).set;
  EXPECT_TRUE(set.counted);
  EXPECT_EQ(set.members.size(), 1U);
}

}  // namespace

}  // namespace shardbus::sim
