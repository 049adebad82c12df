// The autopilot from the handlers' clocks to the partition map, on virtual time.
#include <gmock/gmock.h>

#include <map>

#include "base/hash.hpp"
#include "base/model/features.hpp"
#include "base/model/table.hpp"
#include "shardbus/entity.hpp"
#include "sim/runner.hpp"
#include "sim/world.hpp"

namespace shardbus::sim::autopilot_test {
namespace {

using namespace std::chrono_literals;
using coordinator::OrderKind;

struct Job {
  std::uint32_t number = 0;
  MSGPACK_DEFINE_MAP(number)
};

struct LongJob : Job {};

std::map<std::string, std::uint32_t> jobs_done;

struct Sleeper {
  static Task<> handle(const Job& job, Context& context) {
    EXPECT_EQ(job.number, ++jobs_done[std::string(context.id())]);
    co_await context.sleep(5ms);
  }
  static Task<> handle(const LongJob& /*job*/, Context& context) {
    co_await context.sleep(90s);
    ++jobs_done["long"];
  }
};

// The type has the default placement. Machine 1 sends, and its table is read.
class PilotTest : public testing::Test {
 protected:
  static constexpr std::uint32_t kKeys = 2000;

  void start(int machines, std::uint32_t shards, AutopilotMode mode = AutopilotMode::act) {
    jobs_done.clear();
    WorldConfig config;
    config.machines = machines;
    config.types = {{"cart", shards}};
    config.autopilot = {.mode = mode, .merge_after = 5s};
    config.data.traits.features = features_of({}, {});
    config.data.traits.features.emplace_back(kAutopilotFeature);
    world_ = std::make_unique<World>(config);
    world_->replace_workload({entity_type<Sleeper>("cart", {.shard_count = shards}, on<Job>("job"),
                                                   on<LongJob>("long_job"))});
    for (int i = 0; i < machines; ++i) world_->start(i, i == 0);
    run(8s, 0);
  }

  // `rate` messages a second, of which the key "hot" gets the part `hot`.
  void run(Duration time, int rate, double hot = 0) {
    for (const Time end = world_->now() + time; world_->now() < end;) {
      world_->call_from(1, [this, rate, hot](Caller& caller) {
        Random& random = world_->random();
        for (int i = 0; i < rate / 10; ++i) {
          const std::string id = random.chance(hot) ? "hot" : std::to_string(random.below(kKeys));
          EXPECT_TRUE(caller.tell({"cart", id, "job", pack(Job{++sent_[id]})}).ok());
        }
      });
      ASSERT_TRUE(world_->run_for(100ms)) << world_->broken().value_or("");
    }
  }

  const TypeTable& rows() { return *find_type(world_->node(1).control().table(), "cart"); }
  const std::vector<Cut>& cuts() { return rows().map.cuts; }
  NodeKey owner(ShardId shard) { return rows().entries.at(shard.value).owner; }
  std::size_t changes() { return world_->node(1).control().history().size(); }
  coordinator::AutopilotStatus status() {
    return world_->node(world_->decider()).control().autopilot();
  }
  void order(OrderKind kind, std::uint32_t shard = 0) {
    const std::string node = world_->node(1).control().name_of(owner(ShardId{shard}));
    world_->order({kind, node, {"cart", ShardId{shard}}, {}, {}});
  }
  double busiest_over_mean() {
    std::map<NodeKey, double> keys;
    double most = 0;
    for (std::uint32_t key = 0; key < kKeys; ++key) {
      const std::string id = std::to_string(key);
      most = std::max(most, ++keys[owner(leaf_of(cuts(), shard_of(id, rows().shard_count), id))]);
    }
    return most * world_->machines() / kKeys;
  }

  std::map<std::string, std::uint32_t> sent_;
  std::unique_ptr<World> world_;
};

TEST_F(PilotTest, TwoShardsSpreadOverSixNodesThenStayAndMergeWhenTheLoadEnds) {
  start(6, 2);
  ASSERT_GT(busiest_over_mean(), 2.9);
  run(60s, 600);
  EXPECT_LE(busiest_over_mean(), 1.25);
  const std::size_t settled = changes();
  run(60s, 600);
  EXPECT_EQ(changes(), settled);
  run(60s, 0);
  EXPECT_TRUE(cuts().empty());
  EXPECT_EQ(jobs_done, sent_);
}

TEST_F(PilotTest, AHotKeyIsIsolatedAndLeftByItsNeighboursUntilItCools) {
  start(3, 24);
  run(35s, 300, 0.45);
  ASSERT_EQ(cuts().size(), 1U);
  EXPECT_EQ(cuts()[0].key, "hot");
  EXPECT_NE(owner(cuts()[0].shard), owner(cuts()[0].root));
  const std::size_t settled = changes();
  run(20s, 300, 0.45);
  EXPECT_EQ(changes(), settled);
  run(35s, 300);
  EXPECT_TRUE(cuts().empty());
  run(1s, 0);
  EXPECT_EQ(jobs_done, sent_);
}

TEST_F(PilotTest, ANewCoordinatorMergesTheAutopilotsSplitsButNotTheOperators) {
  start(4, 1);
  order(OrderKind::split);
  run(20s, 200);
  ASSERT_GT(cuts().size(), 1U);
  const Cut operators = cuts()[0];
  run(1s, 0);
  ASSERT_EQ(world_->decider(), 0);
  world_->crash(0);
  run(35s, 0);
  EXPECT_EQ(cuts(), std::vector{operators});
}

TEST_F(PilotTest, ASplitWaitsForALongHandler) {
  start(3, 1);
  world_->call_from(1, [this](Caller& caller) {
    EXPECT_TRUE(caller.tell({"cart", "long", "long_job", pack(Job{++sent_["long"]})}).ok());
  });
  run(85s, 100);
  EXPECT_TRUE(cuts().empty());
  run(120s, 100);
  EXPECT_FALSE(cuts().empty());
  run(1s, 0);
  EXPECT_EQ(jobs_done, sent_);
}

TEST_F(PilotTest, AdviceHasFiguresAndChangesNothing) {
  start(3, 1, AutopilotMode::advise);
  const std::size_t before = changes();
  run(25s, 100);
  const coordinator::Decision decision = status().decisions.at(0);
  EXPECT_EQ(decision.kind, OrderKind::split);
  EXPECT_NEAR(decision.busy, 0.5, 0.15);
  EXPECT_NEAR(decision.level, 3, 0.01);
  EXPECT_EQ(decision.waits, "");
  EXPECT_EQ(changes(), before);
}

TEST_F(PilotTest, NothingHappensWhilePinnedCordonedOrSuspended) {
  start(3, 1);
  for (const auto& [hold, release] : {std::pair(OrderKind::pin, OrderKind::unpin),
                                      std::pair(OrderKind::cordon, OrderKind::uncordon),
                                      std::pair(OrderKind::suspend, OrderKind::resume)}) {
    order(hold);
    run(20s, 100);
    EXPECT_TRUE(cuts().empty()) << coordinator::name_of(hold);
    order(release);
  }
  run(10s, 100);
  EXPECT_FALSE(cuts().empty());
}

TEST(PilotSeeds, HoldAndMostHaveDecisions) {
  RunOptions options;
  options.scenario.autopilot = true;
  options.seeds = 8;
  RunReport report = run_seeds(options, {});
  EXPECT_EQ(report.broken, "");
  EXPECT_GE(report.activity["autopilot_seeds"], 6U);
}

}  // namespace
}  // namespace shardbus::sim::autopilot_test
