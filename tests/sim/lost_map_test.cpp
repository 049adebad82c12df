// A failover of the database loses a change of a partition map that the nodes still know.
#include <gtest/gtest.h>

#include "base/model/features.hpp"
#include "sim/bank.hpp"
#include "sim/world.hpp"

namespace shardbus::sim::lost_map_test {
namespace {

using coordinator::OrderKind;

constexpr std::uint32_t kShards = 2;
const store::Owner kStranger{77, "stranger", 1};

class LostMap : public testing::TestWithParam<std::uint64_t> {
 protected:
  WorldConfig config() {
    WorldConfig config;
    config.trace = [this](const std::string& line) {
      restorations_ += line.find("partition.restored type=cart") == std::string::npos ? 0 : 1;
    };
    config.seed = GetParam();
    config.machines = 3;
    config.durable = true;
    config.types = {
        {"cart", kShards, {.persistence = Persistence::state, .store = Database::kIdentity}}};
    config.data.traits.features = features_of({}, {});
    config.workload.entities = 16;
    config.workload.pace = milliseconds(200);
    return config;
  }

  void SetUp() override {
    bank_.emplace(world_);
    for (int i = 0; i < 3; ++i) world_.start(i, i == 0);
    run(5000);
  }
  void run(int ms) { ASSERT_TRUE(world_.run_for(milliseconds(ms))) << *world_.broken(); }
  void change(OrderKind kind, std::uint32_t shard) {
    world_.order({kind, {}, {"cart", ShardId{shard}}, {}, {}});
    run(5000);
  }
  store::MemoryDatabase& data() { return world_.database().data(); }
  std::uint64_t stored_version() { return data().newest_partition("cart", kLayout).version; }
  // As a node of another side would ask, whose map has this version.
  store::Lease ask_as_stranger(std::uint32_t shard, std::uint64_t version) {
    const store::LeaseRequest request{"cart", shard, kLayout, 0, false, version};
    return data().acquire(kStranger, std::chrono::minutes(1), {request}).results.front();
  }
  std::uint64_t leases() {
    std::uint64_t sum = 0;
    for (int i = 0; i < 3; ++i)
      sum += world_.node(i).data().inspect().status().counters.at("leases");
    return sum;
  }

  static constexpr const char* kLayout = "2 shards";
  int restorations_ = 0;  // in the logs
  std::optional<Bank> bank_;
  World world_{config()};
};

TEST_P(LostMap, ASplitIsStoredAgain) {
  const auto promote = bank_->detach_standby();
  change(OrderKind::split, 0);
  ASSERT_EQ(stored_version(), 1U);
  promote();
  ASSERT_EQ(stored_version(), 0U);
  ASSERT_EQ(restorations_, 0);
  run(20'000);
  EXPECT_GE(restorations_, 1);
  EXPECT_EQ(ask_as_stranger(0, 0).partition.version, 1U);
  EXPECT_EQ(leases(), kShards + 1);
}

TEST_P(LostMap, AMergeIsStoredAgain) {
  change(OrderKind::split, 0);
  const auto promote = bank_->detach_standby();
  change(OrderKind::merge, 0);
  promote();
  ASSERT_EQ(stored_version(), 1U);
  run(20'000);
  EXPECT_EQ(ask_as_stranger(store::kFamilyStride, 1).partition.version, 2U);
  EXPECT_EQ(leases(), kShards);
}

// The newest stored map says nothing about the families that it has not changed.
TEST_P(LostMap, AnOlderChangeOfAnotherFamilyIsStoredAgain) {
  const auto promote = bank_->detach_standby();
  change(OrderKind::split, 0);
  change(OrderKind::split, 1);
  const store::Partition newest = data().newest_partition("cart", kLayout);
  promote();
  ASSERT_EQ(data().repartition(newest, {}), store::Outcome::committed);
  run(20'000);
  EXPECT_EQ(ask_as_stranger(0, 0).partition.version, 2U);
  EXPECT_EQ(leases(), kShards + 2);
}

TEST_P(LostMap, AShardWaitsWhileALeaseOfTheOlderMapHasItsIds) {
  change(OrderKind::split, 0);
  const auto promote = bank_->detach_standby();
  change(OrderKind::merge, 0);
  run(20'000);
  promote();
  ASSERT_TRUE(ask_as_stranger(store::kFamilyStride, 1).granted);
  run(30'000);
  EXPECT_EQ(stored_version(), 1U);
  EXPECT_EQ(leases(), kShards - 1);
  run(40'000);
  EXPECT_EQ(stored_version(), 2U);
  EXPECT_EQ(leases(), kShards);
}

INSTANTIATE_TEST_SUITE_P(Seeds, LostMap, testing::Range<std::uint64_t>(1, 6));

}  // namespace
}  // namespace shardbus::sim::lost_map_test
