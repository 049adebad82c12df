#include "store/history.hpp"

#include <gtest/gtest.h>

namespace shardbus::store::test {
namespace {

// Run 1 on timeline 2 has acknowledged renewal 1, and then commit 5.
class Histories : public testing::Test {
 public:
  using enum History::Verdict;
  static constexpr std::uint64_t kRenewer = 9, kWriter = 7;

  void SetUp() override {
    ASSERT_EQ(history.admit({1, 2}), intact);
    renew();
    ASSERT_TRUE(history.acknowledge(1, kWriter, 5, 100));
  }
  void renew() { ASSERT_TRUE(history.acknowledge(1, kRenewer, history.next_renewal(), 100)); }
  History::Verdict meet(std::uint64_t timeline, std::uint64_t renewal, std::uint64_t commit) {
    return history.admit({++runs, timeline, {{kRenewer, renewal}, {kWriter, commit}}});
  }

  History history{kRenewer};
  std::uint64_t runs = 1;
};

TEST_F(Histories, TheSameTimelineNeedsEverything) {
  EXPECT_EQ(meet(2, 1, 4), commits_missing);
  renew();
  EXPECT_EQ(meet(2, 1, 5), commits_missing);
  EXPECT_EQ(meet(2, 2, 5), intact);
}

TEST_F(Histories, ALossIsReportedOnceAndTheFormerPrimaryIsRefused) {
  EXPECT_EQ(meet(3, 1, 4), rolled_back);
  EXPECT_FALSE(history.acknowledge(1, kWriter, 6, 100));
  EXPECT_EQ(meet(2, 1, 6), former_primary);
  EXPECT_EQ(meet(3, 1, 4), intact);
  EXPECT_EQ(history.rollbacks(), 1);
}

TEST_F(Histories, ALostRenewalRaisesNoAlarm) {
  renew();
  EXPECT_EQ(meet(3, 1, 5), failed_over);
}

TEST_F(Histories, ANewNodeLearnsOfAMissingCommit) {
  const History::Server snapshot{7, 2, {{kRenewer, 1}, {kWriter, 4}}};
  History fresh(10);
  EXPECT_EQ(fresh.admit(snapshot), intact);
  EXPECT_EQ(history.admit(snapshot), commits_missing);
  fresh.require(history.timeline(100), 100);
  EXPECT_EQ(fresh.admit(snapshot), commits_missing);
  EXPECT_EQ(fresh.admit({8, 2, {{kWriter, 5}}}), intact);
}

TEST_F(Histories, PrunedWritersAreNotMissed) {
  renew();
  EXPECT_EQ(meet(2, 2, 0), intact);
  EXPECT_EQ(history.admit({++runs, 2, {}, 100}), commits_missing);
  EXPECT_EQ(history.admit({++runs, 2, {}, 101}), intact);
}

TEST_F(Histories, TheTimelineOfAnotherNodeEndsTheRun) {
  history.require({0, 3}, 100);
  EXPECT_FALSE(history.is_current(1));
  EXPECT_EQ(meet(2, 1, 5), former_primary);
  EXPECT_EQ(meet(3, 1, 5), failed_over);
}

// System 1 had commit 3 of writer 4 when it was admitted, on timeline 2.
class OtherSystems : public Histories {
 public:
  void SetUp() override {
    ASSERT_EQ(history.admit({1, 2, {{4, 3}}, 0, 1, {{4, 50}}}), intact);
    ASSERT_TRUE(history.acknowledge(1, kWriter, 5, 100));
  }
  History::Verdict meet_copy(std::uint64_t timeline, std::uint64_t commit, std::uint64_t old = 3) {
    return history.admit({++runs, timeline, {{4, old}, {kWriter, commit}}, 0, 2});
  }
  static constexpr std::uint64_t kAccepted = 1U << 20;
};

TEST_F(OtherSystems, AreJudgedByContentsAndNotByTimeline) {
  EXPECT_EQ(meet_copy(3, 4), commits_missing);
  EXPECT_EQ(meet_copy(3, 5, 2), commits_missing);
  EXPECT_EQ(meet_copy(1, 5), successor);
  EXPECT_FALSE(history.acknowledge(1, kWriter, 6, 100));
  EXPECT_EQ(meet_copy(kAccepted + 1, 5), failed_over);
  EXPECT_EQ(history.admit({1, 2, {{4, 3}, {kWriter, 5}}, 0, 1}), former_primary);
}

class Votes : public OtherSystems {
 protected:
  void hear(ServerMark other, bool reached = false) {
    other.system = 1;
    other.proof = ServerMark::Proof::passed;
    history.set_others({other}, reached);
  }
  std::uint64_t vote() {
    hear({});
    EXPECT_EQ(meet_copy(1, 5), former_in_use);
    return history.mark(false).successor;
  }
  History::Verdict meet_former(std::uint64_t timeline = 2) {
    return history.admit({1, timeline, {{4, 3}, {kWriter, 5}}, 0, 1});
  }
};

TEST_F(Votes, AreNotCastWhileAMemberUsesTheFormerSystem) {
  hear({.reached = true});
  EXPECT_EQ(meet_copy(1, 5), former_in_use);
  EXPECT_EQ(meet_former(), intact);
}

TEST_F(Votes, AreNotCastWhileTheNodeItselfReachesTheFormerSystem) {
  history.set_others({}, true);
  EXPECT_EQ(meet_copy(1, 5), former_in_use);
  EXPECT_TRUE(history.is_current(1));
  history.set_others({}, false);
  EXPECT_EQ(meet_copy(1, 5), successor);
}

TEST_F(Votes, AnObjectionOutlastsTheNodeThatMadeIt) {
  History other(10);
  ASSERT_EQ(other.admit({1, 2, {{4, 3}}, 0, 1}), intact);
  ASSERT_TRUE(history.acknowledge(1, kWriter + 1, 2, 101));
  history.require({0, 2, 4, 9}, 102);
  ASSERT_EQ(meet_copy(1, 4), commits_missing);
  other.require(history.timeline(101), 101);
  EXPECT_EQ(other.admit({9, 1, {{4, 3}, {kWriter, 5}, {kWriter + 1, 1}}, 0, 2}), commits_missing);
  EXPECT_EQ(other.admit({9, 1, {{4, 3}, {kWriter, 5}, {kWriter + 1, 2}}, 0, 2}), successor);
}

TEST_F(Votes, CountOnlyInTheirOwnRound) {
  const std::uint64_t copy = vote();
  hear({.round = 1});
  hear({.successor = copy});
  EXPECT_EQ(meet_copy(1, 5), former_in_use);
  hear({.successor = copy, .round = 1});
  EXPECT_EQ(meet_copy(1, 5), successor);
}

TEST_F(Votes, BindTheVoterUntilAMemberEndsTheRound) {
  vote();
  hear({.reached = true});
  EXPECT_EQ(meet_former(), voted_away);
  hear({.reached = true, .round = 1});
  EXPECT_EQ(meet_former(), intact);
}

TEST_F(Votes, ForDifferentSystemsEndTheRound) {
  hear({.successor = vote() + 1});
  EXPECT_EQ(history.mark(false).round, 1);
  hear({.round = 1});
  EXPECT_EQ(meet_former(), intact);
}

TEST_F(Votes, OutlastTheObjectionOfANewcomerThatAnotherMemberHasNotCounted) {
  const ServerMark newcomer{.system = 1, .reached = true, .round = 1};
  ServerMark member{.system = 1, .successor = vote(), .proof = ServerMark::Proof::passed};
  history.set_others({member, newcomer}, false);
  EXPECT_EQ(meet_former(), voted_away);
  member.system = std::exchange(member.successor, 0);
  history.set_others({member, newcomer}, false);
  EXPECT_EQ(meet_former(), voted_away);
  EXPECT_EQ(meet_copy(kAccepted + 1, 5), failed_over);
}

TEST_F(Votes, WaitForAMemberThatCannotTellSystemsApart) {
  history.set_others({{.run = 7, .proof = ServerMark::Proof::passed}}, false);
  EXPECT_EQ(meet_copy(1, 5), former_in_use);
}

TEST_F(Votes, YieldToAnOperator) {
  vote();
  EXPECT_EQ(meet_former(1'700'000'000 * kAccepted + 2), failed_over);
  EXPECT_EQ(history.mark(true).successor, 0);
}

TEST_F(OtherSystems, MayLackCommitsIfAnOperatorHasAcceptedThem) {
  EXPECT_EQ(meet_copy(kAccepted + 1, 4), commits_missing) << "only another cluster has";
  EXPECT_EQ(meet_copy(1'700'000'000 * kAccepted + 1, 4), rolled_back);
}

}  // namespace
}  // namespace shardbus::store::test
