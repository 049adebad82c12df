// Load-aware placement from the handlers' clocks to the moves, on virtual time.
#include <gmock/gmock.h>

#include <map>
#include <numeric>

#include "base/hash.hpp"
#include "base/model/features.hpp"
#include "shardbus/entity.hpp"
#include "sim/world.hpp"

namespace shardbus::sim {
namespace {

using namespace std::chrono_literals;
using testing::AllOf;
using testing::Each;
using testing::Ge;
using testing::HasSubstr;
using testing::Le;

struct Nap {
  std::uint32_t ms = 0;
  MSGPACK_DEFINE_MAP(ms)
};

struct Napper {
  static Task<> handle(const Nap& nap, Context& context) {
    co_await context.sleep(milliseconds(nap.ms));
  }
};

// Each shard with a load gets ten messages a second on average, at random times.
class LoadTest : public testing::Test {
 protected:
  static constexpr int kMachines = 4;

  // "cart" is load-aware, "log" is not.
  void start(int machines, std::uint32_t shards = 48, RebalancePolicy policy = {}) {
    WorldConfig config;
    config.machines = kMachines;
    config.types = {{"cart", shards, {.strategy = "load-aware", .rebalance = policy}}, {"log", 3}};
    config.data.traits.features = features_;
    if (traced_)
      config.trace = [this](const std::string& line) {
        if (line.find("coordinator.") != std::string::npos) told_ += line + "\n";
      };
    world_.emplace(config);
    TypeOptions options;
    options.shard_count = shards;
    options.placement = Placement::load_aware;
    options.rebalance = policy;
    world_->replace_workload({entity_type<Napper>("cart", options, on<Nap>("nap")),
                              entity_type<Napper>("log", {.shard_count = 3}, on<Nap>("nap"))});
    for (int i = 0; i < machines; ++i) world_->start(i, i == 0);
    run(8s);
  }

  void run(Duration time) {
    for (const Time end = world_->now() + time; world_->now() < end;) {
      for (const auto& [shard, ms] : naps_) {
        if (world_->random().chance(0.2)) nap(shard, ms);
      }
      ASSERT_TRUE(world_->run_for(20ms)) << *world_->broken();
    }
  }

  void nap(const ShardName& shard, std::uint32_t ms) {
    const auto count = static_cast<std::uint32_t>(owners(shard.type).size());
    std::string& id = ids_[shard];
    for (int i = 0; id.empty() || shard_of(id, count) != shard.shard; ++i) id = std::to_string(i);
    world_->call_from(watcher_, [&](Caller& caller) {
      (void)caller.tell({shard.type, id, "nap", pack(Nap{ms})});
    });
  }

  control::ControlPlane& watcher() { return world_->node(static_cast<int>(watcher_)).control(); }
  control::ControlPlane& coordinator() { return world_->node(world_->decider()).control(); }

  std::vector<std::string> owners(const std::string& type = "cart") {
    std::vector<std::string> names;
    for (const TypeTable& table : watcher().table().types) {
      if (table.name != type) continue;
      for (const TableEntry& entry : table.entries) names.push_back(watcher().name_of(entry.owner));
    }
    return names;
  }

  // Of the shards that `node` has now.
  void set_load(const std::string& node, std::uint32_t ms, const std::string& type = "cart") {
    const std::vector<std::string> names = owners(type);
    for (std::uint32_t i = 0; i < names.size(); ++i) {
      if (names[i] == node) naps_[{type, ShardId{i}}] = ms;
    }
  }

  // "a" gets twice the mean.
  void skew() {
    set_load("a", 8);
    set_load("b", 2);
    set_load("c", 2);
  }

  // What is sent, not what is measured: over the mean, for nodes "a" and on.
  std::vector<double> shares(const std::string& nodes = "abc") {
    std::vector<double> result(nodes.size());
    for (const auto& [shard, ms] : naps_) {
      result.at(nodes.find(owners(shard.type)[shard.shard.value])) += ms;
    }
    const double total = std::reduce(result.begin(), result.end());
    for (double& share : result) share *= static_cast<double>(nodes.size()) / total;
    return result;
  }

  std::ptrdiff_t shards_on(const std::string& node) { return std::ranges::count(owners(), node); }
  std::size_t moves_in(Duration time) {
    const std::size_t before = watcher().history().size();
    run(time);
    return watcher().history().size() - before;
  }
  void order(coordinator::OrderKind kind, const std::string& node = {}) {
    world_->order({.kind = kind, .node = node, .shard = {}, .plan = {}, .actor = {}});
  }

  NodeFeatures features_ = features_of({}, {});
  std::map<ShardName, std::uint32_t> naps_;
  std::map<ShardName, std::string> ids_;
  bool traced_ = false;  // slow
  std::string told_;
  std::uint64_t watcher_ = 1;  // the machine that sends, and whose table is read
  std::optional<World> world_;
};

TEST_F(LoadTest, TwiceTheMeanSettlesWithinThirtySecondsAndThenNothingMoves) {
  start(3);
  skew();
  ASSERT_DOUBLE_EQ(shares()[0], 2);
  run(30s);
  EXPECT_THAT(shares(), Each(Le(1.25)));
  EXPECT_EQ(moves_in(60s), 0U);
}

TEST_F(LoadTest, WithoutLoadShardsSpreadByCountAlsoAfterALoadHasEnded) {
  start(3);
  EXPECT_EQ(shards_on("a"), 16);
  EXPECT_THAT(coordinator().plan(world_->now()).load_types.at(0).note, HasSubstr("too little"));
  skew();
  run(15s);
  EXPECT_LT(shards_on("a"), 14);
  naps_.clear();
  run(30s);
  EXPECT_EQ(shards_on("a"), 16);
}

TEST_F(LoadTest, ANewCoordinatorKeepsALevelLoadAndLevelsANewSkew) {
  start(4);
  order(coordinator::OrderKind::drain, "a");
  run(2s);
  set_load("b", 8);
  set_load("c", 2);
  set_load("d", 2);
  run(20s);
  const std::vector<std::string> before = owners();
  ASSERT_EQ(world_->decider(), 0);
  world_->crash(0);
  run(25s);
  EXPECT_EQ(owners(), before);
  set_load("c", 12);
  ASSERT_GT(shares("bcd")[1], 1.5);
  run(30s);
  EXPECT_THAT(shares("bcd"), Each(Le(1.25)));
}

TEST_F(LoadTest, NodesThatJoinLeaveOrDieKeepTheLoadLevel) {
  start(3);
  skew();
  run(15s);
  world_->start(3, false);
  run(15s);
  EXPECT_THAT(shares("abcd"), Each(AllOf(Ge(0.75), Le(1.25))));
  world_->crash(2);
  run(4s);
  EXPECT_THAT(shares("abd"), Each(Le(1.25)));
  world_->leave(3);
  run(1s);
  EXPECT_THAT(shares("ab"), Each(Le(1.25)));
}

TEST_F(LoadTest, ACordonedNodeNeitherGetsNorGivesAndADrainedOneEmpties) {
  start(3);
  order(coordinator::OrderKind::cordon, "c");
  skew();
  run(20s);
  EXPECT_EQ(shards_on("c"), 16);
  EXPECT_LT(shards_on("a"), 16);
  order(coordinator::OrderKind::uncordon, "c");
  order(coordinator::OrderKind::drain, "a");
  run(2s);
  EXPECT_THAT(shares("bc"), Each(Le(1.25)));
}

TEST_F(LoadTest, TheLoadOfOtherTypesCounts) {
  start(3);
  for (const char* node : {"a", "b", "c"}) set_load(node, 2);
  set_load("a", 40, "log");
  ASSERT_GT(shares()[0], 1.5);
  run(30s);
  EXPECT_THAT(shares(), Each(Le(1.25)));
}

TEST_F(LoadTest, AHotShardIsNamedAndStays) {
  traced_ = true;
  start(3);
  for (const char* node : {"a", "b", "c"}) set_load(node, 1);
  const ShardName hot{"cart", ShardId{5}};
  naps_[hot] = 60;
  const std::string home = owners()[5];
  run(30s);
  EXPECT_EQ(moves_in(30s), 0U);
  EXPECT_EQ(owners()[5], home);
  const coordinator::Plan plan = coordinator().plan(world_->now());
  ASSERT_EQ(plan.hot.size(), 1U);
  EXPECT_EQ(plan.hot[0].shard, hot);
  EXPECT_THAT(told_, HasSubstr("coordinator.hot_shard cart:5"));
}

TEST_F(LoadTest, OneStalledHandlerMovesNothing) {
  start(3);
  for (const char* node : {"a", "b", "c"}) set_load(node, 2);
  run(15s);
  nap({"cart", ShardId{7}}, 3000);
  EXPECT_EQ(moves_in(30s), 0U);
}

TEST_F(LoadTest, TheBudgetLimitsMoves) {
  start(3, 48, {.load_moves_per_minute = 2});
  skew();
  EXPECT_EQ(moves_in(25s), 2U);
  EXPECT_EQ(moves_in(30s), 1U);
}

TEST_F(LoadTest, APlanForecastsTheLoadThatApplyBringsAbout) {
  start(3);
  order(coordinator::OrderKind::suspend);
  skew();
  EXPECT_EQ(moves_in(25s), 0U);
  const coordinator::Plan plan = coordinator().plan(world_->now());
  ASSERT_EQ(plan.loads.size(), 3U);
  EXPECT_NEAR(plan.loads[0].before, 16 * 0.08, 0.15);
  for (const coordinator::NodeLoad& load : plan.loads) EXPECT_NEAR(load.after, 8 * 0.08, 0.15);
  world_->order({coordinator::OrderKind::apply, {}, {}, plan.id, {}});
  EXPECT_EQ(moves_in(2s), plan.moves.size());
  EXPECT_THAT(shares(), Each(Le(1.25)));
}

TEST_F(LoadTest, NodesWithoutTheFeatureAreLevelledByCount) {
  std::erase(features_, kLoadFeature);
  start(3);
  EXPECT_EQ(shards_on("a"), 16);
  skew();
  EXPECT_EQ(moves_in(15s), 0U);
  EXPECT_THAT(coordinator().plan(world_->now()).load_types.at(0).note,
              HasSubstr("node 'a' reports no load"));
}

}  // namespace
}  // namespace shardbus::sim
