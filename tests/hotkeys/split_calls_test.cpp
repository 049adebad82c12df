// Which copies a split key calls, what it makes of their replies, and where it wants them.
#include <gmock/gmock.h>

#include <fstream>
#include <nlohmann/json.hpp>
#include <random>

#include "api/hotkeys/spread_plan.hpp"
#include "hotkeys/held_asks.hpp"

namespace shardbus::test {
namespace {

struct Split : testing::Test {
  EntityRef sum() const { return key.commutative<int>({"get"}, std::plus<>()); }

  std::shared_ptr<HeldAsks> via = std::make_shared<HeldAsks>();
  SplitKey key = SplitKey::with_shard_count({via, "t", "a"}, 3, 256).value();
};

TEST_F(Split, IdsMatchTheVectors) {
  const auto vectors =
      nlohmann::json::parse(std::ifstream(SHARDBUS_TESTS "/vectors/copy_ids.json"));
  ASSERT_GT(vectors.size(), 10U);
  for (const auto& one : vectors) {
    const auto expected = one["copies"].get<std::vector<std::string>>();
    const auto split = SplitKey::with_shard_count({via, "t", one["id"].get<std::string>()},
                                                  static_cast<std::uint32_t>(expected.size()),
                                                  one["shard_count"].get<std::uint32_t>());
    std::vector<std::string> ids;
    for (const EntityRef& copy : split.value().copies()) ids.push_back(copy.id());
    EXPECT_EQ(ids, expected);
  }
}

TEST_F(Split, IdsLeadBackAndBadCountsAreRefused) {
  for (const EntityRef& copy : key.copies()) EXPECT_EQ(SplitKey::original_id(copy.id()), "a");
  for (const char* id : {"", "{", "{00000000.1}a", "{user}a", "{84222325.}", "{84222325.01}"}) {
    EXPECT_EQ(SplitKey::original_id(id), id);
  }
  for (const auto& [copies, shards] : {std::pair{0U, 8U}, {65U, 256U}, {9U, 8U}, {1U, 0U}}) {
    EXPECT_EQ(SplitKey::with_shard_count({via, "t", "a"}, copies, shards).error().code(),
              Errc::invalid_argument);
  }
  const auto too_long = SplitKey::with_shard_count({via, "t", std::string(250, 'x')}, 2, 256);
  EXPECT_THAT(too_long.error().text(), testing::HasSubstr("250 bytes"));
}

TEST_F(Split, ReplicatedReadsTakeTurnsAndFailOver) {
  std::map<std::string, int> reads;
  for (int i = 0; i < 9; ++i) {
    call(key.replicated({"get"}));
    ++reads[via->reply(1)];
  }
  EXPECT_THAT(reads,
              testing::AllOf(testing::SizeIs(3), testing::Each(testing::Pair(testing::_, 3))));
  const Outcome read = call(key.replicated({"get"}, {.attempt_timeout = 50ms}));
  EXPECT_EQ(via->asks.at(0).timeout, 50ms);
  std::set<std::string> tried{via->fail(Errc::timeout), via->fail(Errc::unknown_outcome)};
  EXPECT_GT(via->asks.at(0).timeout, 59min);
  tried.insert(via->reply(5));
  EXPECT_EQ(std::tuple(*read, tried.size()), std::tuple("5", 3));
  const Outcome refused = call(key.replicated({"get"}));
  via->fail(Errc::no_such_method);
  EXPECT_EQ(*refused, "no_such_method");
}

TEST_F(Split, EmptyReplicasAreSkippedButNeverGuessed) {
  const EntityRef entity = key.replicated({"get"}, {.skip_empty = true});
  const std::optional<int> nil;
  const Outcome found = call(entity);
  via->reply(nil);
  via->reply(5);
  const Outcome absent = call(entity);
  for (int i = 0; i < 3; ++i) via->reply(nil);
  const Outcome unsure = call(entity);
  via->fail(Errc::overloaded);
  for (int i = 0; i < 2; ++i) via->reply(nil);
  EXPECT_EQ(*found + *absent + *unsure, "50overloaded");
}

TEST_F(Split, APartialWriteMayHaveHappened) {
  Status outcome;
  key.replicated({"get"}).ask<void>("set", 1, 1h, [&](const auto& got) { outcome = got.error(); });
  via->reply(1);
  via->fail(Errc::overloaded);
  via->reply(1);
  EXPECT_EQ(outcome.code(), Errc::unknown_outcome);
  EXPECT_THAT(outcome.text(), testing::HasSubstr("1 of 3 copies failed (1): overloaded"));
  const Outcome refused = call(key.replicated({"get"}), "set");
  for (int i = 0; i < 3; ++i) via->fail(Errc::overloaded);
  EXPECT_EQ(*refused, "overloaded");
  via->full = key.copies()[1].id();
  EXPECT_EQ(key.replicated({"get"}).tell("set").code(), Errc::unknown_outcome);
  via->full = "a";
  EXPECT_EQ(key.replicated({"get"}).tell("set").code(), Errc::overloaded);
  EXPECT_EQ(via->told.size(), 4U);
}

TEST_F(Split, AWaitingTellReachesEveryCopyOnce) {
  via->full = key.copies()[1].id();
  via->refusals = 3;
  EXPECT_TRUE(key.replicated({"get"}).with_retry().tell_wait("set"));
  const std::string slow = via->full;
  EXPECT_THAT(via->told, testing::ElementsAre("a", slow, slow, slow, slow, key.copies()[2].id()));
  via->refusals = INT_MAX;
  EXPECT_EQ(key.replicated({"get"}).tell_wait("set", 1, 2ms).code(), Errc::unknown_outcome);
}

TEST_F(Split, ACacheKeepsAMergedReadApartFromThePlainEntity) {
  const ReadCache cache({.ttl = 1h, .shared_timeout = 0ms});
  const Outcome merged = call(cache.wrap(sum(), {"get"}));
  for (const int part : {1, 20, 300}) via->reply(part);
  const Outcome plain = call(cache.wrap({via, "t", "a"}, {"get"}));
  via->reply(1);
  EXPECT_EQ(*merged + " " + *plain, "321 1");
  EXPECT_EQ(*call(cache.wrap(sum().with_retry(), {"get"})), "321");
}

TEST_F(Split, AMergedReadIsWholeOrAnError) {
  const Outcome whole = call(sum());
  for (const int part : {1, 20, 300}) via->reply(part);
  const Outcome partial = call(sum());
  via->reply(1);
  via->fail(Errc::timeout);
  via->reply(1);
  const Outcome garbled = call(sum());
  for (int i = 0; i < 3; ++i) via->reply("text");
  const Outcome thrown = call(key.commutative<int>({"get"}, [](int, int) -> int { throw 1; }));
  for (int i = 0; i < 3; ++i) via->reply(1);
  EXPECT_EQ(*whole + *partial + *garbled + *thrown, "321timeoutdecode_failedhandler_failed");
}

TEST_F(Split, ACommutativeWriteNeverReachesTwoCopies) {
  const Outcome lost = call(sum(), "add");
  const std::string refusing = via->fail(Errc::overloaded);
  EXPECT_NE(via->fail(Errc::unknown_outcome), refusing);
  EXPECT_EQ(*lost, "unknown_outcome");
  const auto named = SplitKey::with_shard_count(key.copies()[0].with_operation("op"), 3, 256);
  std::set<std::string> reached;
  for (const EntityRef& entity : {sum().with_operation("op"), sum().with_operation("op"),
                                  named->commutative<int>({"get"}, std::plus<>())}) {
    call(entity, "add");
    reached.insert(via->fail(Errc::overloaded));
  }
  EXPECT_EQ(std::tuple(reached.size(), via->asks.size()), std::tuple(1, 0));
}

TEST(SpreadPlan, IsEvenMinimalAndStableWhileItIsCarriedOut) {
  std::mt19937 random(1);
  for (int round = 0; round < 1000; ++round) {
    const std::size_t nodes = 1 + random() % 10, copies = 1 + random() % 20;
    detail::SpreadInput input{std::to_string(round), {}, {}};
    while (input.nodes.size() < nodes) input.nodes.insert(std::to_string(input.nodes.size()));
    std::map<std::string, std::size_t> before, after;
    while (input.copies.size() < copies) {
      input.copies.push_back({std::to_string(random() % (nodes + 1))});
      ++before[input.copies.back().node];
    }
    const auto plan = detail::plan_spread(input);
    std::size_t stays = 0, could_stay = 0, above = 0;
    for (std::size_t copy = 0; copy < copies; ++copy) {
      ++after[plan[copy]];
      stays += input.copies[copy].fixed = plan[copy] == input.copies[copy].node;
    }
    for (const std::string& node : input.nodes) {
      ASSERT_LE(after[node] - copies / nodes, 1U);
      could_stay += std::min(before[node], copies / nodes);
      above += before[node] > copies / nodes ? 1 : 0;
    }
    ASSERT_EQ(stays, could_stay + std::min(above, copies % nodes));
    for (std::size_t copy = 0; copy < copies; ++copy) {
      input.copies[copy] = {plan[copy], true};
      ASSERT_EQ(detail::plan_spread(input), plan);
    }
  }
}

}  // namespace
}  // namespace shardbus::test
