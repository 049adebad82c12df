// A new coordinator finds both an open handoff and a map that has not settled.
#include <gtest/gtest.h>

#include "base/model/features.hpp"
#include "core/coordinator/coordinator.hpp"

namespace shardbus::coordinator::undo_test {
namespace {

TEST(Undo, DoesNotWaitForAMapThatWaitsForIt) {
  const NodeKey keeper{1};
  const NodeKey next{2};
  const ShardName shard{"cart", ShardId{0}};
  const Generation handoff{Term{1}, keeper, 7};
  const TypeMap map{"cart", 1, {1, {{ShardId{1}, ShardId{0}, ShardId{0}, 1}}}};
  Config config;
  config.self = keeper;
  config.planner = [](const PlacementSnapshot&) { return std::vector<PlacementMove>{}; };
  Coordinator core(config);
  const auto step = [&core](const Input& input) { return core.step(Time{}, input); };
  View view;
  for (const NodeKey key : {keeper, next}) {
    Peer& peer = view.peers.emplace_back();
    peer.key = key;
    peer.hosts = {{"cart", 1}};
    peer.traits.features = features_of({}, {});
  }
  step(view);
  step(Decide{Term{2}, {}});
  step(RegionReport{
      Term{2}, keeper, keeper, {{shard, 1, RegionState::sending, handoff, next}}, {map}});
  step(RegionReport{
      Term{2}, keeper, next, {{shard, 1, RegionState::incoming, handoff, keeper}}, {map}});
  step(Tick{});
  ASSERT_FALSE(core.table().types.at(0).unsettled.empty());
  step(RegionAnswer{RegionAnswerKind::frozen, shard, handoff, next});
  const Command command = std::get<Command>(step(Tick{}).at(0));
  EXPECT_EQ(command.to, keeper);
  EXPECT_EQ(std::get<RehomeShard>(command.command).frozen, handoff);
}

}  // namespace
}  // namespace shardbus::coordinator::undo_test
