#include "core/coordinator/repartitioner.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>

#include "base/model/features.hpp"

namespace shardbus::coordinator {
namespace {

using Phase = MapChange::Phase;
using Step = PartitionCommand::Step;
using ::testing::HasSubstr;

constexpr NodeKey kOwner{1};
constexpr NodeKey kOther{2};
constexpr ShardId kParent{0};
constexpr ShardId kChild{1};

// Regions that do at once what they are told.
class RepartitionerTest : public testing::Test, public ShardControl {
 protected:
  RepartitionerTest() {
    join(kOwner, "a");
    join(kOther, "b");
    entries_[kParent] = {kOwner, fresh_generation()};
    MapChange split{.ticket = {}, .from = kParent, .to = kChild, .node = kOwner};
    type_.begin(split, {{kChild, kParent, kParent, 1}});
    step();
    step();
  }

  [[nodiscard]] TableEntry entry(ShardId shard) const override {
    return entries_.contains(shard) ? entries_.at(shard) : TableEntry{};
  }
  [[nodiscard]] bool busy(ShardId /*shard*/) const override { return false; }
  Generation fresh_generation() final { return {Term{1}, kOwner, ++counter_}; }
  void hand_off(const MapChange& change, Cause /*cause*/) override {
    entries_[change.from] = {change.node, fresh_generation()};
  }
  void rehome(ShardId shard, const TableEntry& next, Cause /*cause*/,
              const std::string& /*actor*/) override {
    entries_[shard] = next;
  }

  void join(NodeKey key, std::string name) {
    Peer& peer = peers_.emplace_back();
    peer.key = key;
    peer.name = std::move(name);
    peer.traits.features = features_of({}, {});
    peer.hosts = {{type_.type().type, type_.type().shard_count}};
  }
  void step() {
    std::vector<Output> out;
    type_.step({now_, peers_, *this, out});
    for (const Output& output : out) {
      if (const auto* command = std::get_if<Command>(&output))
        asked_[command->to] = std::get<PartitionCommand>(command->command);
    }
  }
  void confirm(NodeKey node, Step expected, std::string refusal = {}) {
    ASSERT_EQ(asked_.at(node).step, expected);
    type_.on_answer({asked_.at(node).ticket, node, {}, std::move(refusal)});
    step();
  }
  void prepare() {
    confirm(kOwner, Step::prepare);
    confirm(kOther, Step::prepare);
  }
  [[nodiscard]] MapChange last() const { return type_.changes().back(); }

  Time now_{};
  std::uint64_t counter_ = 0;
  std::vector<Peer> peers_;
  std::map<ShardId, TableEntry> entries_;
  std::map<NodeKey, PartitionCommand> asked_;
  Repartitioner type_{"cart", 1};
};

TEST_F(RepartitionerTest, EachStepWaitsForEveryMember) {
  EXPECT_EQ(entry(kParent), entry(kChild));
  confirm(kOwner, Step::prepare);
  EXPECT_EQ(last().phase, Phase::preparing);
  confirm(kOther, Step::prepare);
  EXPECT_EQ(type_.type().map.version, 0);
  confirm(kOwner, Step::change);
  confirm(kOwner, Step::adopt);
  peers_.back().reachable = false;
  step();
  EXPECT_TRUE(type_.ties(kParent) && type_.ties(kChild));
  confirm(kOther, Step::adopt);
  EXPECT_EQ(last().phase, Phase::done);
  EXPECT_TRUE(type_.idle() && type_.uses(kChild) && !type_.ties(kParent));
  join(NodeKey{3}, "c");
  step();
  EXPECT_FALSE(type_.has_map(NodeKey{3}));
  confirm(NodeKey{3}, Step::adopt);
  EXPECT_TRUE(type_.has_map(NodeKey{3}));
}

TEST_F(RepartitionerTest, ASlowMemberIsNamed) {
  confirm(kOwner, Step::prepare);
  now_ += std::chrono::seconds(30);
  step();
  EXPECT_THAT(last().failure, HasSubstr("node 'b' still has earlier messages"));
  EXPECT_TRUE(type_.idle() && !type_.uses(kChild));
}

TEST_F(RepartitionerTest, OnlyTheOwnerOrItsDeathEndsItsStep) {
  prepare();
  peers_.front().reachable = false;
  now_ += std::chrono::hours(1);
  step();
  EXPECT_EQ(last().phase, Phase::changing);
  peers_.front().dead = true;
  step();
  EXPECT_EQ(last().phase, Phase::failed);
  EXPECT_EQ(type_.next_version(), 2);
}

TEST_F(RepartitionerTest, AChangeThatReachedTheStoreIsFinished) {
  prepare();
  const PartitionMap stored = asked_.at(kOwner).type.map;
  confirm(kOwner, Step::change, "the store did not answer");
  type_.on_answer({{}, kOwner, {"cart", 1, stored}});
  step();
  step();
  EXPECT_FALSE(type_.uses(kChild));
  prepare();
  EXPECT_EQ(asked_.at(kOwner).type.map, stored);
  confirm(kOwner, Step::change);
  EXPECT_TRUE(type_.uses(kChild));
}

TEST_F(RepartitionerTest, AReportedMapGetsNewGenerations) {
  const TableEntry before = entry(kParent);
  type_.learn({5, {{kChild, kParent, kParent, 1}}});
  step();
  EXPECT_TRUE(type_.uses(kChild) && type_.ties(kParent));
  confirm(kOwner, Step::adopt);
  confirm(kOther, Step::adopt);
  EXPECT_GT(entry(kParent).generation, before.generation);
}

TEST_F(RepartitionerTest, AnOlderNodeThatJoinsEndsIt) {
  join(NodeKey{3}, "old");
  peers_.back().traits.features.clear();
  step();
  EXPECT_THAT(last().failure, HasSubstr("node 'old' cannot split shards; upgrade it"));
}

}  // namespace
}  // namespace shardbus::coordinator
