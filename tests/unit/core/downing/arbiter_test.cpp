#include "core/downing/arbiter.hpp"

#include <gtest/gtest.h>

namespace shardbus::downing {
namespace {

using namespace std::chrono_literals;
using Call = Arbiter::Call;
using Kind = Arbiter::Answer::Kind;

constexpr NodeKey kSelf{1};
constexpr NodeKey kFriend{2};
constexpr NodeKey kRival{3};

// Begins in a split whose claim is due, with a read open.
class ArbiterTest : public testing::Test {
 protected:
  ArbiterTest() {
    set_.counted = true;
    for (const NodeKey key : {kSelf, kFriend, kRival}) set_.members.emplace_back().node.key = key;
    EXPECT_EQ(wait({}).call, Call::read);
  }
  Arbiter::Actions wait(Duration time) { return arbiter_.step(now_ += time, set_, side_, {}); }
  Arbiter::Actions answer(Kind kind, Record record = {}) {
    return arbiter_.step(now_, set_, side_, Arbiter::Answer{kind, std::move(record)});
  }
  void take_lease() {
    EXPECT_EQ(answer(Kind::record).call, Call::acquire);
    EXPECT_EQ(answer(Kind::granted).call, Call::read);
  }
  static KeySet excluded(const Arbiter::Actions& actions) {
    KeySet keys;
    for (const Exclusion& exclusion : actions.exclusions) insert(keys, exclusion.node);
    return keys;
  }

  Time now_ = Time{} + 1h;
  MemberSet set_;
  Side side_{{kSelf, kFriend}, {kRival}, true, now_, 2s};
  const Record won_{{kRival}, {kSelf, kFriend}};
  Arbiter arbiter_{kSelf};
};

TEST_F(ArbiterTest, ExcludesTheLosersOnceAfterTheGrace) {
  take_lease();
  EXPECT_EQ(answer(Kind::record).write, won_);
  EXPECT_EQ(answer(Kind::released).call, Call::read);
  EXPECT_EQ(excluded(answer(Kind::record, won_)), KeySet{});
  EXPECT_EQ(excluded(wait(Arbiter::kGrace)), KeySet{kRival});
  EXPECT_EQ(excluded(wait(1h)), KeySet{});
}

TEST_F(ArbiterTest, AnUnacknowledgedClaimCountsEvenAfterHealing) {
  take_lease();
  answer(Kind::record);
  answer(Kind::failed);
  side_.gone.clear();
  EXPECT_EQ(wait(Arbiter::kIdlePoll).call, Call::read);
  answer(Kind::record, won_);
  EXPECT_EQ(excluded(wait(Arbiter::kGrace)), KeySet{kRival});
}

TEST_F(ArbiterTest, ALoserThatGetsTheLeaseStillLoses) {
  take_lease();
  const Arbiter::Actions actions = answer(Kind::record, {{kSelf, kFriend}, {kRival}});
  EXPECT_EQ(excluded(actions), KeySet{kSelf});
  EXPECT_EQ(actions.call, Call::release);
  EXPECT_FALSE(actions.write);
  EXPECT_EQ(wait(1h).call, Call::none);
}

TEST_F(ArbiterTest, ANewcomerLosesWithItsSide) {
  EXPECT_EQ(excluded(answer(Kind::record, {{kFriend}, {kRival}})), KeySet{kSelf});
}

TEST_F(ArbiterTest, ANewcomerMayBeatTheWinnerOfAnEarlierSplit) {
  EXPECT_EQ(answer(Kind::record, {{NodeKey{9}}, {kRival}}).call, Call::acquire);
}

TEST_F(ArbiterTest, WritesNothingIfTheSplitHealsFirst) {
  take_lease();
  side_.gone.clear();
  const Arbiter::Actions actions = answer(Kind::record);
  EXPECT_EQ(actions.call, Call::release);
  EXPECT_FALSE(actions.write);
}

TEST_F(ArbiterTest, ClaimsNeitherEarlyNorWithoutTheRight) {
  side_.claim_at += 1s;
  EXPECT_EQ(answer(Kind::record).call, Call::none);
  EXPECT_EQ(wait(1s).call, Call::read);
  side_.may_write = false;
  EXPECT_EQ(answer(Kind::record).call, Call::none);
}

TEST_F(ArbiterTest, PatienceRunsOnlyDuringASplit) {
  side_.gone.clear();
  EXPECT_EQ(excluded(wait(1h)), KeySet{});
  side_.gone = {kRival};
  EXPECT_EQ(excluded(wait(1h)), KeySet{});
  EXPECT_EQ(arbiter_.next_deadline(), now_ + side_.patience);
  EXPECT_EQ(excluded(wait(side_.patience)), KeySet{kSelf});
}

TEST_F(ArbiterTest, ListsRemovedMembersButNotThoseThatLeft) {
  side_ = {{kSelf}, {}, true};
  set_.members.resize(1);
  set_.left = {kFriend};
  take_lease();
  EXPECT_EQ(answer(Kind::record).write, (Record{{kRival}, {kSelf}}));
}

TEST_F(ArbiterTest, AFullRecordDropsItsOldestLoser) {
  Record full = {{}, side_.ours};
  for (std::size_t i = 0; i < Arbiter::kLosersMax; ++i) full.losers.push_back(NodeKey{100 + i});
  Record next = full;
  next.losers.erase(next.losers.begin());
  next.losers.push_back(kRival);
  take_lease();
  EXPECT_EQ(answer(Kind::record, full).write, next);
}

}  // namespace
}  // namespace shardbus::downing
