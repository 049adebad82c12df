// A quiescent cluster notices every failure that one with digests at the full rate notices.
#include <gtest/gtest.h>

#include "base/model/features.hpp"
#include "sim/growth.hpp"
#include "sim/world.hpp"

namespace shardbus::sim::quiescence_test {
namespace {

using namespace std::chrono_literals;
using Machines = std::vector<int>;

constexpr int kMachines = 7;

class Quiescent : public testing::Test {
 protected:
  static WorldConfig config() {
    WorldConfig config;
    config.machines = kMachines;
    config.types = {HostedType{"cart", 14}};
    config.quiescent = config.overlap_allowed = true;
    config.data.traits.features = {std::string(kQuiescenceFeature)};
    return config;
  }

  void start(WorldConfig with = config(), Duration phase = {}) {
    with.trace = [this](const std::string& line) {
      suspected_ |= line.find("is unreachable") != std::string::npos;
    };
    world_ = std::make_unique<World>(with);
    for (int i = 0; i < kMachines; ++i) {
      world_->start(i, i == 0);
      run(130ms);
    }
    world_->quiet();
    run(8s + phase);
    ASSERT_EQ(world_->unsettled(), "");
    suspected_ = false;
  }

  void run(Duration time) { ASSERT_TRUE(world_->run_for(time)) << *world_->broken(); }

  [[nodiscard]] int quiescent() const {
    int count = 0;
    for (int i = 0; i < kMachines; ++i) count += world_->node(i).control().is_quiescent() ? 1 : 0;
    return count;
  }

  void cut_off(const Machines& some) {
    for (const int one : some) {
      for (int other = 0; other < kMachines; ++other) {
        if (std::ranges::count(some, other) > 0) continue;
        world_->block(one, other);
        world_->block(other, one);
      }
    }
  }

  Duration time_until_members(int at, std::size_t members) {
    const Time begin = world_->now();
    while (world_->node(at).control().members().members.size() != members &&
           world_->now() < begin + 30s)
      run(10ms);
    return world_->now() - begin;
  }

  bool suspected_ = false;
  std::unique_ptr<World> world_;
};

TEST_F(Quiescent, AnIdleClusterStaysSoAndKeepsItsCoordinator) {
  start();
  const Vote vote = world_->node(0).control().vote();
  for (int i = 0; i < 100; ++i) {
    ASSERT_EQ(quiescent(), kMachines);
    ASSERT_EQ(world_->decider(), 0);
    ASSERT_EQ(world_->node(3).control().heard_side().members.size(), kMachines);
    run(110ms);
  }
  EXPECT_EQ(world_->node(0).control().vote().term, vote.term);
  EXPECT_FALSE(suspected_);
}

TEST_F(Quiescent, AStrictTypeOrAnOlderReleaseKeepsTheFullRate) {
  WorldConfig strict = config();
  strict.types.front().placement.strict = true;
  start(strict);
  EXPECT_EQ(quiescent(), 0);
  WorldConfig older = config();
  older.data.traits.features.clear();
  start(older);
  EXPECT_EQ(quiescent(), 0);
}

TEST_F(Quiescent, ASplitIsResolvedAsQuicklyAndWithoutTwoOwners) {
  for (const Machines& minority : {Machines{6}, Machines{0}, Machines{0, 5, 6}, Machines{4, 5}}) {
    for (const Duration phase : {0ms, 70ms, 140ms}) {
      SCOPED_TRACE(testing::Message()
                   << minority.size() << " from " << minority[0] << ", phase " << phase.count());
      std::array<Duration, 2> took{};
      for (const bool quiescence : {false, true}) {
        WorldConfig with = config();
        with.quiescent = quiescence;
        start(with, phase);
        ASSERT_EQ(quiescent(), quiescence ? kMachines : 0);
        cut_off(minority);
        took.at(quiescence ? 1 : 0) = time_until_members(1, kMachines - minority.size());
        for (int i = 0; i < kMachines; ++i)
          EXPECT_EQ(world_->node(i).lives > 1, std::ranges::count(minority, i) == 1) << i;
        EXPECT_EQ(world_->checker().overlaps(), 0U);
      }
      EXPECT_LT(std::chrono::abs(took[1] - took[0]), 250ms);
    }
  }
}

TEST_F(Quiescent, ABrokenLinkThatTheCoordinatorCannotSeeIsFound) {
  start();
  world_->block(3, 5);
  world_->block(5, 3);
  EXPECT_LT(time_until_members(0, kMachines - 1), 15s);
  EXPECT_GT(world_->node(5).lives, 1);
}

TEST_F(Quiescent, ANodeThatWasRemovedWhileCutOffLearnsOfIt) {
  WorldConfig patient = config();
  patient.stable_after = 60s;
  start(patient);
  cut_off({6});
  world_->down(0, 6);
  run(10s);
  ASSERT_EQ(quiescent(), kMachines - 1);
  world_->heal();
  run(5s);
  EXPECT_EQ(world_->node(6).lives, 2);
}

TEST_F(Quiescent, AHiccupOfAnyNodeRaisesNoAlarm) {
  for (const int machine : {0, 4}) {
    start();
    world_->pause(machine);
    run(800ms);
    EXPECT_LE(quiescent(), 1);
    world_->resume(machine);
    run(8s);
    EXPECT_FALSE(suspected_);
    EXPECT_EQ(quiescent(), kMachines);
  }
}

TEST_F(Quiescent, AMemberThatMissesTheHeartbeatsSuspectsOnlyTheCoordinator) {
  start();
  world_->set_weather(0, 4, {.drop = 1});
  run(2s);
  EXPECT_EQ(quiescent(), 0);
  for (const control::MemberStatus& row : world_->node(4).control().status().members) {
    if (row.member.node.key != world_->node(0).info.key) {
      EXPECT_EQ(row.reach, failure::Reach::reachable) << row.member.node.name;
    }
  }
}

TEST(Growth, ANodesGossipLevelsOff) {
  const auto told = [](const std::string&) {};
  const GrowthResult small = measure_growth({16, 64}, told);
  const GrowthResult large = measure_growth({40, 64}, told);
  EXPECT_TRUE(converged(large));
  EXPECT_LT(large.sent_per_second, 1.1 * small.sent_per_second);
}

}  // namespace
}  // namespace shardbus::sim::quiescence_test
