// When an active coordinator looks at all shards: with many of them that is dear.
#include <gtest/gtest.h>

#include <utility>
#include <vector>

#include "core/coordinator/coordinator.hpp"

namespace shardbus::coordinator::looks_test {
namespace {

using namespace std::chrono_literals;

constexpr NodeKey kSelf{1};

// Node 1 owns all shards; the planner counts the looks, and moves what the test wants moved.
class LooksTest : public testing::Test {
 protected:
  LooksTest() : coordinator_(config()) {
    step(View{peers()});
    decide_and_tick();
    RegionReport report{Term{1}, kSelf, kSelf, {}};
    for (std::uint32_t i = 0; i < kShards; ++i) {
      const Generation generation{Term{1}, kSelf, i + 1};
      report.shards.push_back(
          {{"cart", ShardId{i}}, kShards, RegionState::owner, generation, kNoNode});
    }
    step(report);
    step(RegionReport{Term{1}, kSelf, NodeKey{2}, {}});
    while (looks_after([this] { decide_and_tick(); }) > 0) {
    }
  }

  std::vector<Output> step(const Input& input) { return coordinator_.step(now_, input); }
  // As the control plane does on whatever it hears.
  std::vector<Output> decide_and_tick() {
    step(Decide{Term{1}, coordinator_.table()});
    return step(Tick{});
  }
  template <class Work>
  int looks_after(Work work) {
    looks_ = 0;
    work();
    return looks_;
  }
  static std::vector<Peer> peers() {
    std::vector<Peer> result(2);
    for (std::uint64_t i = 0; i < result.size(); ++i) {
      result[i].key = NodeKey{i + 1};
      result[i].name = "node-" + std::to_string(i + 1);
      result[i].hosts = {HostedType{"cart", kShards, {}}};
    }
    return result;
  }

  static constexpr std::uint32_t kShards = 4;
  Time now_ = Time{} + 1h;
  int looks_ = 0;
  std::vector<PlacementMove> wanted_;
  Coordinator coordinator_;

 private:
  Config config() {
    Config config;
    config.self = kSelf;
    config.planner = [this](const PlacementSnapshot&) {
      ++looks_;
      return std::exchange(wanted_, {});
    };
    return config;
  }
};

TEST_F(LooksTest, NoneWhileNothingChanges) {
  EXPECT_EQ(looks_after([this] {
              for (int i = 0; i < 100; ++i) decide_and_tick();
            }),
            0);
  now_ += 1s;
  EXPECT_EQ(looks_after([this] { decide_and_tick(); }), 1);  // the net
}

TEST_F(LooksTest, AtOnceWhenAnythingChanges) {
  std::vector<Peer> changed = peers();
  changed[1].traits.capacity = 7;
  EXPECT_EQ(looks_after([&] {
              step(View{changed});
              decide_and_tick();
            }),
            1);
  Order order;
  order.kind = OrderKind::suspend;
  EXPECT_EQ(looks_after([&] {
              step(order);
              decide_and_tick();
            }),
            1);
}

TEST_F(LooksTest, AfterAPauseOfItsRight) {
  EXPECT_EQ(looks_after([this] {
              step(Stop{});
              step(Tick{});
              decide_and_tick();
            }),
            1);
}

// One move at a time, unless it is slow: at that instant, and no later, the next one begins.
TEST_F(LooksTest, AtTheInstantInWhichAMoveIsSlow) {
  wanted_ = {{ShardId{0}, kSelf, NodeKey{2}}};
  now_ += 1s;
  const Time began = now_;
  decide_and_tick();
  ASSERT_EQ(coordinator_.handoffs().size(), 1U);
  now_ += 100ms;
  step(View{peers()});
  decide_and_tick();
  EXPECT_EQ(coordinator_.next_deadline(), began + 200ms);
  now_ = coordinator_.next_deadline();
  wanted_ = {{ShardId{1}, kSelf, NodeKey{2}}};
  decide_and_tick();
  EXPECT_EQ(coordinator_.handoffs().size(), 2U);
}

}  // namespace
}  // namespace shardbus::coordinator::looks_test
