// TestCluster, with entities of this process. Most rules of the controls are tested from Python.
#include <gtest/gtest.h>

#include <future>
#include <shardbus/testing.hpp>

namespace test_cluster_test {

using namespace std::chrono_literals;
using shardbus::Context;
using shardbus::on;

struct Open {
  MSGPACK_DEFINE_ARRAY()
};
struct Closed {
  MSGPACK_DEFINE_ARRAY()
};

// A step's text selects what the handler does, which keeps the instantiations few.
struct Auction {
  void handle(const Open&, Context& ctx) { ctx.set_reminder("end", 24h, "do", "close"); }
  bool handle(const Closed&) const { return state > 0; }
  std::int64_t handle(const std::string& step, Context& ctx) {
    if (step == "close") ++state;
    if (step == "tick") ctx.set_periodic_timer("t", 1h, "do", "close");
    if (step == "loop") ctx.entity("auction", "vase").tell("do", step).check();
    if (step == "stray") ctx.entity("auction", "other").tell("absent", step).check();
    if (step == "now") return ctx.now().time_since_epoch() / 1ms;
    if (step == "block") state += block();
    return step == "use" ? ++uses : state;
  }

  static inline std::function<int()> block;
  std::int64_t state = 0;
  std::int64_t uses = 0;
};

shardbus::EntityType auction_type() {
  return shardbus::entity_type<Auction>(
      "auction", {.shard_count = 2, .persistence = shardbus::Persistence::state}, on<Open>("open"),
      on<Closed>("closed"), on<std::string>("do"));
}

std::int64_t run(const shardbus::TestCluster& cluster, const std::string& step) {
  return cluster.entity("auction", "vase").ask<std::int64_t>("do", step, 60s).value();
}

std::string error_of_settle(shardbus::TestCluster& cluster) {
  try {
    cluster.settle();
  } catch (const shardbus::ResultError& error) {
    return error.what();
  }
  return {};
}

using AuctionTest = shardbus::ClusterFixture<testing::Test>;

TEST_F(AuctionTest, ClosesAfterADay) {
  cluster.host(auction_type());
  const auto vase = cluster.entity("auction", "vase");
  vase.tell("open", Open{}).check();
  cluster.advance(24h);
  EXPECT_TRUE(vase.ask<bool>("closed", Closed{}).value());
}

TEST_F(AuctionTest, TimersOutlastARebuildButNotACrash) {
  cluster.host(auction_type());
  const auto start = cluster.now();
  EXPECT_EQ(run(cluster, "use") + run(cluster, "use"), 2);
  run(cluster, "tick");
  run(cluster, "stray");
  cluster.advance(30 * 24h);
  cluster.crash();
  cluster.advance(24h);
  EXPECT_EQ(run(cluster, "get"), 720);
  EXPECT_EQ(run(cluster, "now"), (start + 31 * 24h).time_since_epoch() / 1ms);
  ASSERT_EQ(cluster.dead_letters().size(), 1U);
  EXPECT_EQ(cluster.dead_letters()[0].error, "no_such_method");
  EXPECT_THROW(cluster.advance(-1ms), shardbus::ResultError);
}

TEST(TestCluster, NamesAnEndlessChain) {
  shardbus::TestCluster cluster({.timeout = 300ms});
  cluster.host(auction_type());
  run(cluster, "loop");
  EXPECT_PRED_FORMAT2(testing::IsSubstring, "lately type=auction id=vase method=do",
                      error_of_settle(cluster));
}

TEST(TestCluster, NamesABlockedHandlerAndCrashesBesideIt) {
  for (const std::uint32_t workers : {0U, 1U}) {
    std::promise<void> began, released;
    Auction::block = [&began, gate = released.get_future().share()] {
      began.set_value();
      gate.wait_for(60s);
      return 1;
    };
    shardbus::TestCluster cluster({.timeout = 300ms, .node = {.workers = workers}});
    cluster.host(auction_type());
    run(cluster, "get");
    cluster.entity("auction", "vase").tell("do", std::string("block")).check();
    began.get_future().wait();
    EXPECT_PRED_FORMAT2(testing::IsSubstring, "a handler has not ended", error_of_settle(cluster));
    if (workers > 0) cluster.crash();
    released.set_value();
    EXPECT_EQ(run(cluster, "get"), workers > 0 ? 0 : 1);
  }
}

TEST(TestCluster, RefusesARealStore) {
  const std::string url = "sqlite:" + testing::TempDir() + "refused.db";
  EXPECT_THROW(shardbus::TestCluster({.node = {.store = {.url = url}}}), shardbus::ResultError);
}

}  // namespace test_cluster_test
