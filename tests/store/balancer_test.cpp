#include "core/databases/balancer.hpp"

#include <gtest/gtest.h>

#include <random>

namespace shardbus::balancing {
namespace {

// 100 shards of 1,000 rows, of which the second database has the first 20.
class DatabaseBalance : public ::testing::Test {
 public:
  DatabaseBalance() {
    homes.resize(100);
    shards.resize(100, {1000, 0});
    std::fill_n(homes.begin(), 20, 1);
  }

  // A census every ten seconds.
  Advice after(int seconds) {
    Advice advice;
    for (; seconds > 0; seconds -= 10) {
      for (std::size_t i = 0; i < rates.size(); ++i) shards[i].revisions += 10 * rates[i];
      advice = balancer.on_census(now += std::chrono::seconds(10), census);
    }
    return advice;
  }

  Census census{{1, {{"first"}, {"second"}}}};
  store::Directory& directory = census.directory;
  std::vector<std::uint32_t>& homes = directory.types["t"];
  std::vector<ShardCensus>& shards = census.types["t"];
  std::vector<std::uint64_t> rates;
  Balancer balancer{Settings{.changes_per_minute = 1}};
  Time now{};
};

TEST_F(DatabaseBalance, ALastingExcessMovesDownToTheMean) {
  EXPECT_FALSE(after(60).due);
  const Advice advice = after(10);
  ASSERT_TRUE(advice.due);
  EXPECT_EQ(advice.move->to, 1U);
  EXPECT_EQ(advice.move->moved[kRows], 30'000);
  ++directory.version;
  EXPECT_FALSE(after(60).due);
  balancer.on_gap();
  EXPECT_FALSE(after(60).due);
  std::fill_n(homes.begin(), 38, 1);
  EXPECT_FALSE(after(600).move);
}

TEST_F(DatabaseBalance, LastingWritesMoveShardsButABurstDoesNot) {
  std::fill_n(homes.begin(), 50, 1);
  for (int burst = 0; burst < 3; ++burst) {
    rates.assign(40, 100);
    EXPECT_FALSE(after(50).due);
    rates.clear();
    EXPECT_FALSE(after(10).move);
  }
  rates.assign(40, 100);
  const Advice advice = after(70);
  ASSERT_TRUE(advice.due);
  EXPECT_EQ(advice.move->measure, kWrites);
  EXPECT_EQ(advice.move->shards.size(), 12U);  // more would take the target's rows too high
}

TEST_F(DatabaseBalance, AConfinedTypeIsBalancedWithinItsTags) {
  directory.confined["t"] = directory.databases[0].tags =
      directory.databases[1].tags = {{"region", "eu"}};
  directory.databases.push_back({"empty"});
  const Decision move = after(70).move.value();
  EXPECT_EQ(move.to, 1U);
  EXPECT_EQ(move.mean[kRows], 50'000);
  census.immovable.insert("t");
  EXPECT_FALSE(after(10).move);
}

TEST_F(DatabaseBalance, OnlyItsOwnMoveIsResumedAndAKeptSourceWaits) {
  store::Move& move = directory.moves["t"];
  EXPECT_FALSE(after(600).due);
  move.cause = kCauses[kRows];
  EXPECT_EQ(after(10).resume, "t");
  move.phase = store::MovePhase::rolling_back;
  EXPECT_FALSE(after(600).due);
  move.phase = store::MovePhase::moved;
  EXPECT_FALSE(after(600).due);
  EXPECT_NE(after(10).note.find("--drop-source"), std::string::npos);
}

TEST_F(DatabaseBalance, TheBudgetAndFailuresDelayTheNextMove) {
  after(70);
  for (const auto& [succeeded, wait] : {std::pair{true, 60}, {false, 60}, {false, 120}}) {
    balancer.on_attempt(now, succeeded);
    EXPECT_FALSE(after(wait - 10).due);
    EXPECT_TRUE(after(10).due);
  }
}

TEST_F(DatabaseBalance, SteadyLoadsComeToRest) {
  directory.databases.insert(directory.databases.end(), {{"third"}, {}, {"fifth"}});
  rates.resize(100);
  for (unsigned seed = 0; seed < 200; ++seed) {
    std::mt19937 random(seed);
    for (std::size_t i = 0; i < 100; ++i) {
      homes[i] = static_cast<std::uint32_t>(random() % (1 + seed % 3));
      shards[i].rows = 100'000 / (1 + random() % 100);
      rates[i] = 1000 / (1 + random() % 200);
    }
    for (int moves = 0; const auto move = after(70).move; ++moves, ++directory.version) {
      ASSERT_LT(moves, 12) << seed;
      ASSERT_FALSE(directory.databases[move->to].removed());
      for (const std::uint32_t shard : move->shards) homes[shard] = move->to;
    }
  }
}

}  // namespace
}  // namespace shardbus::balancing
