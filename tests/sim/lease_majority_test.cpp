// lease-majority in whole clusters. Two owners of a shard at any moment fail a test.
#include <gtest/gtest.h>

#include <bit>

#include "sim/world.hpp"

namespace shardbus::sim {
namespace {

using namespace std::chrono_literals;
using Outage = StoreWeather::Outage;

class LeaseMajority : public testing::Test {
 protected:
  static constexpr std::size_t kShards = 12;

  // Machine 0 is the oldest.
  void form(int machines) {
    WorldConfig config;
    config.machines = machines;
    config.types = {HostedType{"cart", kShards}};
    config.downing = {DowningPolicy::lease_majority};
    world_ = std::make_unique<World>(config);
    for (int i = 0; i < machines; ++i) world_->start(i, i == 0);
    heal();
  }
  void run(Duration time) { ASSERT_TRUE(world_->run_for(time)) << *world_->broken(); }
  void heal() {
    world_->heal();
    run(15s);
    EXPECT_EQ(world_->unsettled(), "");
  }
  // Sides are bit masks of machines.
  void cut(unsigned side) {
    for (int a = 0; a < world_->machines(); ++a) {
      for (int b = 0; b < world_->machines(); ++b) {
        if (((side >> a) & 1U) != ((side >> b) & 1U)) world_->block(a, b);
      }
    }
  }
  void store(int machine, Outage outage) { world_->database().set_weather(machine, {outage}); }
  void expect_survivors(unsigned side) {
    run(10s);
    unsigned found = 0;
    std::size_t shards = 0;
    for (int i = 0; i < world_->machines(); ++i) {
      const Node& node = world_->node(i);
      if (!node.awake() || !node.driver->in_cluster()) continue;
      found |= 1U << i;
      shards += owned_shards(node.data()).size();
    }
    EXPECT_EQ(found, side) << world_->state_text();
    EXPECT_EQ(shards, side == 0 ? 0 : kShards);
  }
  store::State& record() {
    const std::string id = std::to_string(world_->node(0).control().cluster_id());
    return world_->database().data().types()["$downing"].entities[id].state;
  }

  std::unique_ptr<World> world_;
};

TEST_F(LeaseMajority, TwoNodesSurviveEveryKindOfLossRepeatedly) {
  form(2);
  for (const std::string_view how : {"pause", "cable", "kill"}) {
    for (const int lost : {0, 0, 1, 1}) {
      SCOPED_TRACE(std::string(how) + " " + std::to_string(lost));
      const NodeKey survivor = world_->node(1 - lost).info.key;
      if (how == "pause") world_->pause(lost);
      if (how == "kill") world_->crash(lost);
      if (how == "cable") {
        cut(1);
        store(lost, Outage::silent);
      }
      expect_survivors(1U << (1 - lost));
      world_->resume(lost);
      world_->start(lost, false);
      heal();
      EXPECT_EQ(world_->node(1 - lost).info.key, survivor);
    }
  }
}

TEST_F(LeaseMajority, TheLargerSideWinsAndTheOldestBreaksATie) {
  for (int size = 2; size <= 5; ++size) {
    const unsigned all = (1U << size) - 1;
    for (unsigned with_oldest = 1; with_oldest < all; with_oldest += 2) {
      form(size);
      cut(with_oldest);
      expect_survivors(2 * std::popcount(with_oldest) >= size ? with_oldest : all & ~with_oldest);
      heal();
    }
  }
}

TEST_F(LeaseMajority, TheLargestOfSeveralMinoritiesWins) {
  form(5);
  for (const unsigned alone : {1U, 2U, 4U}) cut(alone);
  expect_survivors(0b11000);
}

TEST_F(LeaseMajority, AMinorityWinsIfOnlyItReachesTheStore) {
  form(3);
  cut(0b100);
  store(0, Outage::silent);
  store(1, Outage::refuses);
  expect_survivors(0b100);
  heal();
}

TEST_F(LeaseMajority, TheLoserStaysOutWhenTheWinnerLosesTheStore) {
  form(2);
  cut(1);
  world_->pause(0);
  expect_survivors(0b10);
  store(1, Outage::refuses);
  run(5min);
  world_->resume(0);
  expect_survivors(0b10);
  heal();
}

TEST_F(LeaseMajority, ANodeThatAnOperatorRemovedCannotWin) {
  form(2);
  world_->checker().allow_overlap(true);  // the operator is wrong: the node is running
  cut(1);
  world_->down(1, 0);
  expect_survivors(0b10);
}

TEST_F(LeaseMajority, ASplitMayHealAtAnyMoment) {
  for (Duration lasts = 2s; lasts < 5s; lasts += 100ms) {
    form(2);
    cut(1);
    run(lasts);
    heal();
    EXPECT_EQ(world_->node(0).lives, 1U);
    world_->pause(0);
    expect_survivors(0b10);
  }
}

TEST_F(LeaseMajority, AStoreOutageAloneDownsNobody) {
  for (const Outage outage : {Outage::refuses, Outage::silent}) {
    form(3);
    store(Database::kAllMachines, outage);
    run(1min);
    world_->crash(0);
    expect_survivors(0b110);
    world_->start(0, false);
    expect_survivors(0b111);
    EXPECT_EQ(world_->node(1).lives + world_->node(2).lives, 2U);
  }
}

TEST_F(LeaseMajority, NobodySurvivesASplitWithoutTheStore) {
  form(2);
  store(Database::kAllMachines, Outage::refuses);
  cut(1);
  expect_survivors(0);
}

TEST_F(LeaseMajority, ReadsAndExtendsARecordOfVersion1) {
  form(2);
  record() = {0, 1, std::make_shared<const std::string>("\x92\x92\x07\x05\x91\x09")};
  cut(1);
  expect_survivors(0b01);
  EXPECT_TRUE(record().data->starts_with("\x92\x93\x07\x05\xcf"));
}

TEST_F(LeaseMajority, NeverOverwritesARecordThatItCannotRead) {
  for (const auto& [version, bytes] : {std::pair(2U, "\x92\x90\x90"), std::pair(1U, "\xc1")}) {
    form(2);
    store::State& stored = record();
    stored = {0, version, std::make_shared<const std::string>(bytes)};
    world_->crash(1);
    expect_survivors(0b01);
    EXPECT_EQ(*stored.data, bytes);
  }
}

}  // namespace
}  // namespace shardbus::sim
