#include <gtest/gtest.h>

#include "base/random.hpp"
#include "core/coordinator/shard_needs.hpp"
#include "core/placement/least_shards.hpp"
#include "core/placement/worker_shares.hpp"

namespace shardbus::placement {

namespace {

const Profile kOldRelease = Profile::of(1, {{"add"}});
const Profile kNewRelease = Profile::of(2, std::vector<std::string>{"gift", "add"});

TEST(WorkerShares, EndEvenAndNobodyBothGivesAndGets) {
  Random random(38);
  for (int round = 0; round < 300; ++round) {
    std::vector<WorkerShare> shares(random.between(1, 8));
    for (WorkerShare& one : shares) one = {random.below(100), random.chance(0.2)};
    shares[0].spare = false;
    std::vector<int> sign(shares.size());
    for (const auto [from, to] : even_out(shares, 1, SIZE_MAX)) {
      ASSERT_NE(std::exchange(sign[from], -1), 1) << round;
      ASSERT_NE(std::exchange(sign[to], 1), -1) << round;
      --shares[from].shards;
      ++shares[to].shards;
    }
    for (const WorkerShare& one : shares) ASSERT_TRUE(!one.spare || one.shards == 0) << round;
    std::erase_if(shares, [](const WorkerShare& one) { return one.spare; });
    const auto [low, high] = std::ranges::minmax(shares, {}, &WorkerShare::shards);
    ASSERT_LE(high.shards - low.shards, 1U) << round;
  }
}

TEST(WorkerShares, RespectTheLimitAndTheThreshold) {
  EXPECT_EQ(even_out({{100}, {0}}, 1, 4).size(), 4U);
  EXPECT_TRUE(even_out({{10}, {5}}, 5, 4).empty());
  EXPECT_TRUE(even_out({{10, true}, {0, true}}, 1, 4).empty());
}

TEST(WorkerShares, SendAwayOnlyAWorkerThatCanReachAnEmptierNode) {
  EXPECT_TRUE(has_spare_worker(2, {1, 0}, 3));
  EXPECT_FALSE(has_spare_worker(2, {1, 0}, 2));
  EXPECT_FALSE(has_spare_worker(2, {1, 1}, 3));
  EXPECT_FALSE(has_spare_worker(9, {0}, 1));
}

TEST(WorkerShares, GiveANodeShardsInProportionToItsWorkers) {
  PlacementSnapshot view;
  view.nodes = {{.key = NodeKey{1}, .workers = 3}, {.key = NodeKey{2}, .workers = 1}};
  view.owners.resize(256);
  EXPECT_EQ(std::ranges::count(least_shards(view), NodeKey{2}, &PlacementMove::to), 64);
  view.owners.resize(2);
  EXPECT_EQ(std::ranges::count(least_shards(view), NodeKey{2}, &PlacementMove::to), 1);
}

TEST(ShardNeeds, KeepAShardWithTheNewReleaseUntilEveryNodeHasIt) {
  std::vector<coordinator::Peer> peers{
      {.key = NodeKey{1},
       .hosts = {{"cart", 1, {}, true, {1, {kOldRelease}, {{ShardId{0}, {2}}}}}}},
      {.key = NodeKey{2}, .hosts = {{"cart", 1, {}, true, {1, {kNewRelease}}}}}};
  coordinator::ShardNeeds needs;
  const auto pin_and_rest = [&](NodeKey owner) {
    PlacementSnapshot view;
    view.type = "cart";
    view.owners = {owner};
    view.pins = {kNoNode};
    view.resting = {false};
    needs.note("cart", peers);
    needs.constrain({&peers.front(), &peers.back()}, view);
    return std::pair<NodeKey, bool>(view.pins[0], view.resting[0]);
  };
  EXPECT_EQ(pin_and_rest(NodeKey{1}), std::pair(NodeKey{2}, false));
  peers[0].hosts[0].workers.unmet.clear();
  EXPECT_EQ(pin_and_rest(NodeKey{2}), std::pair(kNoNode, true));
  peers[0].hosts[0].workers.add(kNewRelease);
  EXPECT_EQ(pin_and_rest(NodeKey{2}), std::pair(kNoNode, false));
}

}  // namespace

}  // namespace shardbus::placement
