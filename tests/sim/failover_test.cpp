// After a crash, recovery is driven by messages alone. On virtual time there is no scheduling
// noise, so an ask that takes long has waited for a timer.
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>

#include "sim/world.hpp"

namespace shardbus::sim::failover_test {
namespace {

using namespace std::chrono_literals;

constexpr std::uint32_t kShards = 32;
constexpr int kWindow = 4;
// Below the shortest timer that could rescue a recovery: the 50 ms between two table pulls.
constexpr Duration kNoTimer = 40ms;

class Silent final : public Entity {
 public:
  void handle(Delivery& delivery) override { detail::answer_nothing(delivery); }
};

// Keeps a window of asks open from every node but the victim, as `shardbusctl bench failover` does.
class Load {
 public:
  Load(World& world, int victim) : world_(world) {
    for (int machine = 0; machine < world.machines(); ++machine) {
      for (int i = 0; i < kWindow && machine != victim; ++i) ask(machine);
    }
  }

  void stop() { stopped_ = true; }
  [[nodiscard]] int open() const { return open_; }
  [[nodiscard]] int replies() const { return replies_; }
  [[nodiscard]] Duration longest() const { return longest_; }

 private:
  void ask(int machine) {
    if (stopped_) return;
    ++open_;
    const Time sent = world_.now();
    world_.call_from(static_cast<std::uint64_t>(machine), [this, machine, sent](Caller& caller) {
      const std::string id = std::to_string(world_.random().below(1000));
      caller.ask({"cart", id, "get", {}}, 5s, [this, machine, sent](const ReplyView& reply) {
        --open_;
        replies_ += reply.ok() ? 1 : 0;
        longest_ = std::max(longest_, world_.now() - sent);
        world_.after(100us, [this, machine] { ask(machine); });
      });
    });
  }

  World& world_;
  bool stopped_ = false;
  int open_ = 0;
  int replies_ = 0;
  Duration longest_{};
};

void start_cluster(World& world) {
  EntityType type;
  type.name = "cart";
  type.options.shard_count = kShards;
  type.create = [](const Context&) { return std::make_unique<Silent>(); };
  world.replace_workload({type});
  world.network().configure({.delay_min = 20us, .delay_max = 1ms});
  for (int machine = 0; machine < world.machines(); ++machine) {
    world.start(machine, machine == 0);
    ASSERT_TRUE(world.run_for(20ms)) << world.broken().value_or("");
  }
  // The crash falls on any phase of the periodic timers.
  ASSERT_TRUE(world.run_for(400ms + milliseconds(world.random().below(200))));
  ASSERT_EQ(world.unsettled(), "");
}

void crash_under_load(std::uint64_t seed, bool moving) {
  WorldConfig config;
  config.seed = seed;
  config.machines = seed % 4 == 0 ? 5 : 3;
  config.types = {HostedType{"cart", kShards}};
  World world(config);
  ASSERT_NO_FATAL_FAILURE(start_cluster(world));
  const auto any_machine = [&] {
    return static_cast<int>(world.random().below(static_cast<std::uint64_t>(config.machines)));
  };
  const int victim = any_machine();
  SCOPED_TRACE("seed " + std::to_string(seed) + ", victim " + std::to_string(victim));
  Load load(world, victim);
  ASSERT_TRUE(world.run_for(10ms));
  for (std::uint32_t shard = 0; moving && shard < kShards; shard += 2) {
    const std::string& to = world.node(any_machine()).name;
    world.order({coordinator::OrderKind::move, to, {"cart", ShardId{shard}}, {}, {}});
  }
  ASSERT_TRUE(world.run_for(std::chrono::microseconds(world.random().below(4000))));
  world.crash(victim);
  ASSERT_TRUE(world.run_for(kNoTimer)) << world.broken().value_or("");
  const int replies = load.replies();
  ASSERT_TRUE(world.run_for(10ms)) << world.broken().value_or("");
  load.stop();
  EXPECT_GT(load.replies(), replies);
  for (int i = 0; i < 600 && load.open() > 0; ++i) {
    ASSERT_TRUE(world.run_for(10ms)) << world.broken().value_or("");
  }
  EXPECT_EQ(load.open(), 0);
  EXPECT_LT(load.longest().count(), kNoTimer.count());
}

class Failover : public testing::TestWithParam<std::uint64_t> {};

TEST_P(Failover, NoAskWaitsForATimer) {
  crash_under_load(GetParam(), false);
}

TEST_P(Failover, NoAskWaitsForATimerWhileShardsMove) {
  crash_under_load(GetParam(), true);
}

INSTANTIATE_TEST_SUITE_P(Seeds, Failover, testing::Range<std::uint64_t>(0, 200));

}  // namespace
}  // namespace shardbus::sim::failover_test
