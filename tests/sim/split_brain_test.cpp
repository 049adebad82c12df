// A firewall that refuses connections lets both sides of a split go on; they must merge again.
// Also the probation of a node that is removed again and again.
#include <gtest/gtest.h>

#include "base/model/features.hpp"
#include "sim/world.hpp"

namespace shardbus::sim::split_brain_test {
namespace {

using namespace std::chrono_literals;
using Machines = std::vector<int>;

constexpr std::size_t kShards = 30;

class SplitBrain : public testing::Test {
 protected:
  void start(int machines, downing::Rules rules = {}) {
    WorldConfig config;
    config.machines = machines;
    config.types = {HostedType{"cart", kShards}};
    config.downing = rules;
    config.overlap_allowed = config.false_refusals = true;
    config.data.traits.features = {std::string(kHealingFeature)};
    config.trace = [this](const std::string& line) { log_ += line + "\n"; };
    log_.clear();
    world_ = std::make_unique<World>(config);
    for (int i = 0; i < machines; ++i) {
      world_->start(i, i == 0);
      run(500ms);
    }
    run(4s);
    ASSERT_EQ(world_->unsettled(), "");
  }

  void run(Duration time) { ASSERT_TRUE(world_->run_for(time)) << *world_->broken(); }

  void cut(const Machines& some, const Machines& others, bool refused, bool refused_back) {
    for (const int one : some) {
      for (const int other : others) {
        refused ? world_->reject(one, other) : world_->block(one, other);
        refused_back ? world_->reject(other, one) : world_->block(other, one);
      }
    }
  }

  // `winners` never downed themselves, and all the others did.
  void expect_healed(const Machines& winners) {
    world_->heal();
    run(5s);
    EXPECT_EQ(world_->unsettled(), "");
    for (int i = 0; i < world_->machines(); ++i) {
      EXPECT_EQ(world_->node(i).lives == 1, std::ranges::count(winners, i) == 1) << "machine " << i;
    }
  }

  std::size_t owned(int machine) { return owned_shards(world_->node(machine).data()).size(); }
  [[nodiscard]] bool logged(const std::string& text) const {
    return log_.find(text) != std::string::npos;
  }

  // Cuts the last of three off until it is removed, and returns once it is a member again.
  void flap() {
    cut({2}, {0, 1}, false, false);
    run(4s);
    world_->heal();
    run(2s);
    ASSERT_EQ(world_->unsettled(), "");
  }

  std::string log_;
  std::unique_ptr<World> world_;
};

TEST_F(SplitBrain, TheMajorityKeepsItsStateHoweverLongTheFirewallStood) {
  for (const Duration lasts : {Duration(300ms), Duration(2s), Duration(3s), Duration(60s)}) {
    for (const bool both_ways : {false, true}) {
      for (const int alone : {0, 2}) {
        SCOPED_TRACE(testing::Message() << lasts.count() << " " << both_ways << " " << alone);
        start(3);
        const Machines majority{1, 2 - alone};
        cut({alone}, majority, true, both_ways);
        run(lasts);
        EXPECT_EQ(owned(alone), kShards);
        expect_healed(majority);
        EXPECT_TRUE(logged("owner.overlap"));
      }
    }
  }
}

TEST_F(SplitBrain, AnOperatorsDownOnTheSmallerSideStartsNoSecondCopy) {
  for (const int told : {0, 1}) {
    start(5);
    const std::size_t before = owned(0) + owned(1);
    cut({0, 1}, {2, 3, 4}, false, false);
    world_->down(told, 4);
    run(500ms);
    EXPECT_EQ(owned(0) + owned(1), before) << "told machine " << told;
  }
}

TEST_F(SplitBrain, EveryMemberOfTheSmallerSideRejoins) {
  start(7);
  cut({0, 1, 2}, {3, 4, 5, 6}, true, true);
  run(3s);
  expect_healed({3, 4, 5, 6});
}

TEST_F(SplitBrain, OfEqualSidesTheOlderGoesOn) {
  start(4);
  cut({0, 3}, {1, 2}, true, true);
  run(3s);
  expect_healed({0, 3});
}

TEST_F(SplitBrain, ThreeSidesBecomeOne) {
  start(3);
  cut({0}, {1, 2}, true, true);
  cut({1}, {2}, true, true);
  run(3s);
  expect_healed({0});
}

TEST_F(SplitBrain, ItHealsUnderEveryPolicyThatLetsBothSidesGoOn) {
  for (const downing::Rules rules :
       {downing::Rules{DowningPolicy::keep_oldest}, downing::Rules{DowningPolicy::down_all},
        downing::Rules{DowningPolicy::static_quorum, 2}}) {
    SCOPED_TRACE(downing::to_text(rules));
    start(3, rules);
    cut({2}, {0, 1}, true, true);
    run(3s);
    expect_healed({0, 1});
  }
}

TEST_F(SplitBrain, UnderLeaseMajorityTheStoreEndsIt) {
  start(3, {DowningPolicy::lease_majority});
  cut({2}, {0, 1}, true, true);
  run(5s);
  world_->heal();
  run(8s);
  EXPECT_EQ(world_->unsettled(), "");
  EXPECT_TRUE(world_->node(0).lives == 1 || world_->node(2).lives == 1);
}

TEST_F(SplitBrain, AFlappingNodeGetsShardsOnlyAfterAGrowingStablePeriod) {
  start(3);
  flap();
  EXPECT_GT(owned(2), 0U);  // one removal is no flapping
  for (const Duration wait : {Duration(10s), Duration(20s), Duration(40s)}) {
    flap();
    run(wait - 3s);
    EXPECT_EQ(owned(2), 0U);
    run(6s);
    EXPECT_EQ(owned(2), kShards / 3);
  }
  EXPECT_TRUE(logged("membership.flapping"));
  run(10min);
  flap();
  EXPECT_GT(owned(2), 0U);
}

TEST_F(SplitBrain, ANodeOnProbationTakesWhatNobodyElseCanHost) {
  start(3);
  flap();
  flap();
  ASSERT_EQ(owned(2), 0U);
  world_->host(0, {});
  world_->host(1, {});
  run(2s);
  EXPECT_EQ(owned(2), kShards);
}

}  // namespace
}  // namespace shardbus::sim::split_brain_test
