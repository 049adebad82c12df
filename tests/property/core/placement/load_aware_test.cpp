// Placement by load: examples of each rule, then what holds for any load.
#include "core/placement/load_aware.hpp"

#include <gtest/gtest.h>

#include <numeric>

#include "core/placement/planners.hpp"
#include "core/placement/weighted.hpp"
#include "snapshots.hpp"

namespace shardbus::placement {
namespace {

using ShardLoads = std::vector<double>;

// One list for each node.
PlacementSnapshot with_loads(const std::vector<ShardLoads>& nodes) {
  PlacementSnapshot snapshot;
  snapshot.settings.strategy = kLoadAware;
  snapshot.load.significant = true;
  for (const ShardLoads& loads : nodes) {
    snapshot.nodes.push_back(named_node(snapshot.nodes.size() + 1));
    snapshot.owners.insert(snapshot.owners.end(), loads.size(), snapshot.nodes.back().key);
    snapshot.load.shards.insert(snapshot.load.shards.end(), loads.begin(), loads.end());
  }
  snapshot.move_limit = snapshot.owners.size();
  snapshot.fixed.resize(snapshot.owners.size());
  snapshot.resting.resize(snapshot.owners.size());
  snapshot.pins.resize(snapshot.owners.size());
  return snapshot;
}

PlacementSnapshot planned(PlacementSnapshot snapshot) {
  snapshot.owners = applied(snapshot, by_settings(snapshot));
  return snapshot;
}

// Load per capacity, by node.
std::vector<double> levels(const PlacementSnapshot& snapshot) {
  std::vector<double> result;
  for (const PlacementNode& node : snapshot.nodes) {
    double busy = node.busy;
    for (std::size_t i = 0; i < snapshot.owners.size(); ++i) {
      if (snapshot.owners[i] == node.key) busy += snapshot.load.shards[i];
    }
    result.push_back(busy / node.traits.capacity);
  }
  return result;
}

double highest_level(const PlacementSnapshot& snapshot) {
  return std::ranges::max(levels(snapshot));
}

TEST(LoadAware, LevelsTwiceTheMeanWithFewMoves) {
  const auto snapshot = with_loads({ShardLoads(12, 4), ShardLoads(12, 1), ShardLoads(12, 1)});
  EXPECT_EQ(by_settings(snapshot).size(), 6U);
  EXPECT_EQ(levels(planned(snapshot)), (ShardLoads{24, 24, 24}));
}

TEST(LoadAware, BeginsAboveTheThresholdAndGoesOnBelowIt) {
  auto snapshot = with_loads({ShardLoads(24, 1), ShardLoads(18, 1), ShardLoads(18, 1)});
  EXPECT_TRUE(by_settings(snapshot).empty()) << "20% over the mean";
  snapshot.load.correcting = true;
  EXPECT_LE(highest_level(planned(snapshot)), 22);
  snapshot.load.correcting = false;
  snapshot.settings.rebalance.load_threshold_percent = 15;
  EXPECT_LE(highest_level(planned(snapshot)), 21);
}

TEST(LoadAware, FillsANewNodeOfALargeCluster) {
  std::vector<ShardLoads> nodes(10, ShardLoads(22, 1));
  nodes.emplace_back();
  EXPECT_GE(levels(planned(with_loads(nodes))).back(), 17);
}

TEST(LoadAware, CountsOtherTypesAndCapacity) {
  auto snapshot = with_loads({ShardLoads(20, 1), ShardLoads(20, 1)});
  snapshot.nodes[0].busy = 30;
  EXPECT_LE(highest_level(planned(snapshot)), 38);
  snapshot.nodes[0].traits.capacity = 3;
  EXPECT_TRUE(by_settings(snapshot).empty());
}

TEST(LoadAware, AHotShardStaysAndItsNeighboursLeave) {
  auto snapshot = with_loads({{20, 2, 2, 2}, {1, 1}, {1, 1}});
  const auto after = planned(snapshot);
  EXPECT_EQ(after.owners[0], NodeKey{1});
  EXPECT_EQ(highest_level(after), 20);
  EXPECT_TRUE(by_settings(after).empty());
  snapshot.resting = {false, true, true, true, false, false, false, false};
  EXPECT_TRUE(by_settings(snapshot).empty()) << "it waits for them";
}

TEST(LoadAware, TwoHotShardsPart) {
  EXPECT_LE(highest_level(planned(with_loads({{20, 19}, {1}, {1}, {1}}))), 20);
}

TEST(LoadAware, AHotShardDoesNotHideTheSkewOfOtherNodes) {
  const auto snapshot = with_loads({{100}, ShardLoads(12, 2), ShardLoads(4, 2)});
  EXPECT_LE(levels(planned(snapshot))[1], 18);
}

TEST(LoadAware, IdleShardsSpreadByCountButNotToAnOverloadedNode) {
  const auto after = planned(with_loads({{9}, ShardLoads(20, 0), {}}));
  EXPECT_EQ(counts(after, after.owners),
            (std::map<NodeKey, std::int64_t>{{NodeKey{1}, 1}, {NodeKey{2}, 10}, {NodeKey{3}, 10}}));
}

TEST(LoadAware, WhileNothingIsMeasuredOnlyHomesAreGiven) {
  for (const bool significant : {false, true}) {
    auto snapshot = with_loads({ShardLoads(9, 1), {1}});
    snapshot.load.pending = true;
    snapshot.load.significant = significant;
    snapshot.owners[0] = kNoNode;
    snapshot.owners[1] = NodeKey{1001};
    EXPECT_EQ(by_settings(snapshot).size(), 2U);
  }
}

TEST(LoadAware, TheShardsOfALeavingNodeGoWhereThereIsRoom) {
  auto snapshot = with_loads({{8}, {1, 1, 1, 1}, {2, 2}});
  snapshot.nodes.pop_back();
  snapshot.rebalance = false;
  EXPECT_EQ(levels(planned(snapshot)), (ShardLoads{8, 8}));
}

TEST(LoadAware, PinsAndRolesComeFirst) {
  auto snapshot = with_loads({ShardLoads(8, 1), {}, {}});
  snapshot.settings.role = "gpu";
  snapshot.nodes[0].traits.roles = snapshot.nodes[1].traits.roles = {"gpu"};
  std::fill_n(snapshot.pins.begin(), 6, NodeKey{1});
  EXPECT_EQ(levels(planned(snapshot)), (ShardLoads{6, 2, 0}));
}

TEST(LoadAware, ZonesKeepTheirSharesAndLevelWithin) {
  auto snapshot =
      with_loads({ShardLoads(8, 3), ShardLoads(8, 1), ShardLoads(8, 1), ShardLoads(8, 1)});
  snapshot.settings.spread_zones = true;
  snapshot.nodes[0].traits.zone = snapshot.nodes[1].traits.zone = "east";
  EXPECT_EQ(levels(planned(snapshot)), (ShardLoads{18, 14, 8, 8}));
}

TEST(LoadAware, FixedShardsWithoutAnOwnerAreAbsent) {
  auto snapshot = with_loads({ShardLoads(12, 4), ShardLoads(12, 1)});
  const auto moves = by_settings(snapshot);
  snapshot.owners.resize(100, kNoNode);
  snapshot.fixed.resize(100, true);
  snapshot.load.shards.resize(50, 1e6);
  EXPECT_EQ(by_settings(snapshot), moves);
}

PlacementSnapshot random_loads(Random& random, const Shape& shape) {
  PlacementSnapshot snapshot = random_snapshot(random, shape);
  snapshot.settings.strategy = kLoadAware;
  snapshot.load.significant = true;
  const std::uint64_t idle = random.below(4);
  for (std::size_t i = 0; i < snapshot.owners.size(); ++i) {
    const auto load = static_cast<double>(random.between(1, random.chance(0.02) ? 20'000 : 100));
    snapshot.load.shards.push_back(random.below(4) < idle ? 0 : load);
  }
  for (PlacementNode& node : snapshot.nodes) {
    if (random.chance(0.3)) node.busy = static_cast<double>(random.below(2000));
  }
  return snapshot;
}

TEST(LoadAware, WithoutLoadItIsWeighted) {
  Random random(1);
  for (int i = 0; i < 200; ++i) {
    PlacementSnapshot snapshot = random_snapshot(random, {20, 200, 4, 1, true});
    snapshot.load.significant = random.chance(0.5);
    ASSERT_EQ(load_aware(snapshot), weighted(snapshot)) << "case " << i;
  }
}

TEST(LoadAware, EveryPlanIsValidAndGivesEveryShardAHome) {
  Random random(2);
  for (int i = 0; i < 500; ++i) {
    PlacementSnapshot snapshot = random_loads(random, {20, 200, 4, 3, true});
    snapshot.settings.spread_zones = random.chance(0.3);
    snapshot.move_limit = random.below(30);
    const PlacementSnapshot after = planned(snapshot);
    for (std::size_t shard = 0; shard < after.owners.size(); ++shard) {
      ASSERT_TRUE(after.fixed[shard] || after.owners[shard] != kNoNode) << "case " << i;
    }
  }
}

TEST(LoadAware, NoMoveForLoadRaisesTheHighestNodeAndPlansEnd) {
  Random random(3);
  for (int i = 0; i < 300; ++i) {
    PlacementSnapshot snapshot = planned(random_loads(random, {12, 150, 4, 1, false}));
    snapshot.load.correcting = true;
    snapshot.move_limit = random.between(1, 20);
    std::size_t made = 0;
    for (auto moves = load_aware(snapshot); !moves.empty(); moves = load_aware(snapshot)) {
      for (const PlacementMove& move : moves) {
        const double before = highest_level(snapshot);
        snapshot.owners[move.shard.value] = move.to;
        ASSERT_TRUE(!move.for_load || highest_level(snapshot) <= before) << "case " << i;
      }
      made += moves.size();
      ASSERT_LE(made, 2 * snapshot.owners.size()) << "case " << i;
    }
  }
}

TEST(LoadAware, SmallShardsSettleWithinTheThresholdAndNoiseMovesNone) {
  Random random(4);
  for (int i = 0; i < 200; ++i) {
    std::vector<ShardLoads> nodes(random.between(2, 12));
    for (ShardLoads& loads : nodes) {
      const std::uint64_t heat = &loads == &nodes.front() ? 8 : random.between(1, 3);
      loads.resize(60);
      for (double& load : loads) load = static_cast<double>(heat * random.between(5, 15));
    }
    PlacementSnapshot snapshot = planned(with_loads(nodes));
    const std::vector<double> after = levels(snapshot);
    const double mean = std::reduce(after.begin(), after.end()) / static_cast<double>(after.size());
    ASSERT_LE(highest_level(snapshot), 1.25 * mean) << "case " << i;
    for (double& load : snapshot.load.shards) {
      load *= static_cast<double>(random.between(90, 110)) / 100;
    }
    ASSERT_TRUE(load_aware(snapshot).empty()) << "case " << i;
  }
}

}  // namespace
}  // namespace shardbus::placement
