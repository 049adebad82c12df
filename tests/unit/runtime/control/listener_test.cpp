// What a member makes of versions of the member set that others made, of which it may miss some.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "unit/runtime/control/samples.hpp"

namespace shardbus::control {
namespace {

using namespace std::chrono_literals;

// A member that only hears: what each version of the set does to its connection with a joiner.
class ListenerTest : public testing::Test {
 protected:
  ListenerTest() { plane_.on_seed(now_, first_, "orders", 7); }

  // `claimant` says that the version `number` of its term has these members; `joining` is the last.
  void hear(const NodeInfo& claimant, std::uint64_t term, std::uint64_t number,
            const std::vector<NodeInfo>& members, bool joins, bool counted,
            const std::vector<NodeInfo>& previous = {}) {
    Digest digest;
    digest.cluster = "orders";
    digest.cluster_id = 7;
    digest.from = claimant;
    digest.number = ++heard_;
    digest.vote = Vote{Term{term}, claimant.key, 0};
    digest.set.stamp = Stamp{Term{term}, claimant.key, number};
    digest.set.counted = counted;
    for (const NodeInfo& node : members) {
      const bool last = joins && &node == &members.back();
      const auto given = ages_.find(node.key);
      const std::uint64_t age =
          given != ages_.end() ? given->second : digest.set.members.size() + 1;
      digest.set.members.push_back(
          Member{node, last ? MemberState::joining : MemberState::up, age});
    }
    for (const NodeInfo& node : previous) insert(digest.set.previous, node.key);
    digest.dead = dead_;
    digest.leaving = leaves_;
    digest.set.left = left_;
    now_ += 10ms;
    plane_.on_digest(now_, digest);
    if (looks_) look();
  }

  // That its sender has the version `number`, without the list.
  void hear_brief(const NodeInfo& from, std::uint64_t term, std::uint64_t number, bool counted) {
    Digest digest;
    digest.cluster = "orders";
    digest.cluster_id = 7;
    digest.from = from;
    digest.number = ++heard_;
    digest.vote = Vote{Term{term}, from.key, 0};
    digest.set.stamp = Stamp{Term{term}, first_.key, number};
    digest.set.counted = counted;
    now_ += 10ms;
    plane_.on_digest(now_, digest);
    look();
  }

  // The digests that this node published or sent to `to` since the last look.
  static std::vector<Digest> published(const std::vector<ControlOutput>& outputs) {
    std::vector<Digest> result;
    for (const ControlOutput& output : outputs) {
      if (const auto* digest = std::get_if<PublishDigest>(&output)) {
        result.push_back(digest->digest);
      }
    }
    return result;
  }
  [[nodiscard]] std::vector<Digest> sent_to(const NodeInfo& to) const {
    std::vector<Digest> result;
    for (const ControlOutput& output : looked_) {
      const auto* sent = std::get_if<SendControl>(&output);
      if (sent == nullptr || sent->to != to.key) continue;
      if (const auto* digest = std::get_if<Digest>(&sent->message)) result.push_back(*digest);
    }
    return result;
  }

  [[nodiscard]] Errc refused() const {
    for (const ControlOutput& output : looked_) {
      const auto* sent = std::get_if<SendControl>(&output);
      const auto* no = sent == nullptr ? nullptr : std::get_if<JoinRefused>(&sent->message);
      if (no != nullptr && sent->to == joiner_.key) return static_cast<Errc>(no->code);
    }
    return Errc::ok;
  }

  void look() {
    looked_ = plane_.take_outputs();
    for (const ControlOutput& output : looked_) {
      downed_ = downed_ || std::holds_alternative<DownSelf>(output);
      const auto* parted = std::get_if<DisconnectNode>(&output);
      if (parted != nullptr && parted->node == joiner_.key) parted_.push_back(parted->how);
    }
  }

  Time now_ = Time{} + 1s;
  std::uint64_t heard_ = 0;
  NodeInfo first_ = info("a", 5, "a");
  NodeInfo second_ = info("bb", 1, "b");
  NodeInfo self_ = info("ccc", 1, "c");
  NodeInfo joiner_ = info("dddd", 1, "d");
  ControlPlane plane_{now_, config(self_, false)};
  std::vector<NodeInfo> three_{first_, second_, self_};
  std::vector<NodeInfo> four_{first_, second_, self_, joiner_};
  std::map<NodeKey, std::uint64_t> ages_{{joiner_.key, 5}};  // otherwise the place in the list
  std::vector<Parting> parted_;
  std::vector<ControlOutput> looked_;
  KeySet dead_;                // that the digests name
  std::vector<NodeKey> left_;  // in their sets
  bool leaves_ = false;        // their sender
  bool looks_ = true;          // after each full digest
  bool downed_ = false;
};

TEST_F(ListenerTest, ANewerSetWithoutItsListIsAskedForAndNotActedOn) {
  hear(first_, 1, 4, three_, false, true);
  EXPECT_EQ(plane_.vote().term, Term{1});
  hear_brief(first_, 2, 5, false);
  EXPECT_EQ(plane_.members().stamp.number, 4U);
  EXPECT_EQ(plane_.vote().term, Term{1});  // it may not be in that set any more
  const std::vector<Digest> asked = sent_to(first_);
  ASSERT_EQ(asked.size(), 1U);
  EXPECT_EQ(asked[0].set.stamp.number, 4U);
  EXPECT_TRUE(is_brief(asked[0].set));
  hear_brief(second_, 2, 5, false);
  EXPECT_THAT(sent_to(second_), testing::IsEmpty());  // the answer may be on its way
  now_ += 50ms;
  hear_brief(second_, 2, 5, false);
  EXPECT_EQ(sent_to(second_).size(), 1U);
  hear(first_, 2, 5, four_, true, false, three_);
  EXPECT_EQ(plane_.members().members.size(), 4U);
  EXPECT_EQ(plane_.vote().term, Term{2});
}

TEST_F(ListenerTest, ThatAVersionCountedNeedsNoList) {
  hear(first_, 1, 4, three_, false, true);
  hear(first_, 1, 5, four_, true, false, three_);
  EXPECT_FALSE(plane_.members().counted);
  hear_brief(second_, 1, 5, true);
  EXPECT_TRUE(plane_.members().counted);
  EXPECT_THAT(plane_.members().previous, testing::IsEmpty());
  EXPECT_EQ(plane_.members().members.size(), 4U);
}

TEST_F(ListenerTest, WhoAsksOverTheLinkGetsTheList) {
  hear(first_, 1, 4, three_, false, true);
  Digest behind;
  behind.cluster = "orders";
  behind.cluster_id = 7;
  behind.from = second_;
  behind.number = 1;
  behind.set.stamp = Stamp{Term{1}, first_.key, 3};
  now_ += 100ms;
  plane_.on_message(now_, second_.key, behind);
  look();
  ASSERT_EQ(sent_to(second_).size(), 1U);
  EXPECT_EQ(sent_to(second_)[0].set, plane_.members());
}

// About one list in each interval goes out in the whole cluster, however large it is.
TEST_F(ListenerTest, TheListIsPublishedInTurn) {
  hear(first_, 1, 4, three_, false, true);
  std::size_t lists = 0;
  std::size_t all = 0;
  for (int i = 0; i < 60; ++i) {
    now_ += 90ms;
    hear_brief(i % 2 == 0 ? first_ : second_, 1, 4, true);
    for (const Digest& digest : published(looked_)) {
      lists += is_brief(digest.set) ? 0 : 1;
      ++all;
    }
  }
  EXPECT_GE(all, 29U);
  EXPECT_NEAR(static_cast<double>(lists), static_cast<double>(all) / 3, 1.5);
}

// It would refuse the joiner for ever, though the others may still let it in.
TEST_F(ListenerTest, AJoinThatNeverCountedDoesNotEndTheIncarnation) {
  hear(first_, 1, 4, three_, false, true);
  hear(first_, 1, 5, four_, true, false, three_);
  plane_.on_tick(now_);
  look();
  hear(second_, 2, 6, three_, false, false, three_);
  EXPECT_THAT(parted_, testing::ElementsAre(Parting::stranger));
}

TEST_F(ListenerTest, WhoJoinedAVersionThatCountedIsDeadWhenItIsMissing) {
  hear(first_, 1, 4, three_, false, true);
  hear(first_, 1, 5, four_, true, true);
  hear(second_, 2, 6, three_, false, true);
  EXPECT_THAT(parted_, testing::ElementsAre(Parting::dead));
}

// The table may still name it: who routes to it has to know that nobody answers there.
TEST_F(ListenerTest, WhoWasNeverConnectedIsDeadToTheDataPlaneToo) {
  insert(dead_, joiner_.key);
  hear(first_, 1, 5, four_, false, true);
  EXPECT_THAT(parted_, testing::ElementsAre(Parting::dead));
  hear(first_, 1, 6, three_, false, true);
  EXPECT_THAT(parted_, testing::ElementsAre(Parting::dead));
}

// That the join counted is learned from the version that removes it.
TEST_F(ListenerTest, ThePreviousListHasCounted) {
  hear(first_, 1, 4, three_, false, true);
  hear(first_, 1, 5, four_, true, false, three_);
  hear(first_, 1, 6, three_, false, false, four_);
  EXPECT_THAT(parted_, testing::IsEmpty());
  hear(first_, 1, 6, three_, false, true);
  EXPECT_THAT(parted_, testing::ElementsAre(Parting::dead));
}

// Found by the simulator: it was made a member without hearing of it, the coordinator died while
// it removed it again, and the last one that was left waited for its repeat for ever.
TEST_F(ListenerTest, AJoinerThatIsBeingRemovedHasToComeAgain) {
  hear(first_, 1, 5, four_, false, true);
  const JoinRequest asks{"orders", joiner_, {}};
  plane_.on_message(now_, joiner_.key, asks);
  look();
  EXPECT_EQ(refused(), Errc::ok) << "it is a member: somebody will tell it";
  hear(first_, 1, 6, three_, false, false, four_);
  plane_.on_message(now_, joiner_.key, asks);
  look();
  EXPECT_EQ(refused(), Errc::stale_incarnation);
  EXPECT_TRUE(plane_.marks().has(Mark::join_while_removed));
}

TEST_F(ListenerTest, AJoinerThatIsRefusedAsStaleEndsItsIncarnation) {
  plane_.on_message(now_, first_.key,
                    JoinRefused{static_cast<std::uint16_t>(Errc::stale_incarnation), "over"});
  look();
  EXPECT_TRUE(downed_);
  EXPECT_TRUE(plane_.marks().has(Mark::join_stale));
}

TEST_F(ListenerTest, ACommandOfAnOlderTermDoesNotReachTheRegion) {
  hear(first_, 2, 5, three_, false, true);
  const auto rehome_in = [&](std::uint64_t term) {
    plane_.on_message(now_, first_.key,
                      RehomeShard{{"cart", ShardId{0}}, 4, {Term{term}, first_.key, 1}, {}});
    return plane_.take_outputs();
  };
  const auto tells_region = testing::Contains(testing::VariantWith<TellRegion>(testing::_));
  EXPECT_THAT(rehome_in(1), testing::Not(tells_region));
  EXPECT_TRUE(plane_.marks().has(Mark::old_command_refused));
  EXPECT_THAT(rehome_in(2), tells_region);
}

TEST_F(ListenerTest, TheSetOfAReplacedIncarnationIsNotAdopted) {
  hear(first_, 1, 5, three_, false, true);
  const MemberSet before = plane_.members();
  const NodeInfo replaced = info("a", 4, "a");
  hear(replaced, 2, 6, {replaced, second_}, false, true);
  EXPECT_EQ(plane_.members(), before);
  EXPECT_FALSE(downed_);
  EXPECT_TRUE(plane_.marks().has(Mark::old_incarnation_refused));
}

// The first member has been restarted with its clock behind, and this node has missed that.
class LowerIncarnationTest : public ListenerTest {
 protected:
  LowerIncarnationTest() {
    hear(first_, 1, 5, three_, false, true);
    while (!has_event("failure.reach") && now_ < Time{} + 10s) hear_brief(second_, 1, 5, true);
  }

  [[nodiscard]] bool has_event(std::string_view name) const {
    return std::ranges::any_of(looked_, [name](const ControlOutput& output) {
      const auto* event = std::get_if<Event>(&output);
      return event != nullptr && event->name == name;
    });
  }

  // From `node`, which the version `age` admitted in place of the first member.
  void hear_admitted(const NodeInfo& node, std::uint64_t term, std::uint64_t number,
                     std::uint64_t age) {
    ages_ = {{second_.key, 2}, {self_.key, 3}, {node.key, age}};
    hear(node, term, number, {second_, self_, node}, false, true);
  }

  NodeInfo lower_ = info("a", 4, "a");
};

TEST_F(LowerIncarnationTest, ItsLaterAdmissionProvesTheSilentOneAtItsAddressDead) {
  hear_brief(lower_, 2, 7, true);
  EXPECT_FALSE(has_event("failure.dead"));
  EXPECT_THAT(sent_to(lower_), testing::SizeIs(1));  // which asks for the list
  hear_admitted(lower_, 2, 7, 7);
  EXPECT_TRUE(has_event("failure.dead"));
  EXPECT_NE(find_member(plane_.members(), lower_.key), nullptr);
  EXPECT_FALSE(downed_);
}

TEST_F(LowerIncarnationTest, WithAnEarlierSetOrAtAnotherAddressItProvesNothing) {
  ASSERT_TRUE(has_event("failure.reach"));
  hear_brief(lower_, 1, 4, true);
  EXPECT_FALSE(has_event("failure.dead"));
  EXPECT_THAT(sent_to(lower_), testing::IsEmpty());
  hear_admitted(info("a", 3, "elsewhere"), 2, 7, 7);
  EXPECT_FALSE(has_event("failure.dead"));
}

// It had won a term without this node before it died, and its digests were held up.
TEST_F(LowerIncarnationTest, AHigherTermOfARealPredecessorProvesNothing) {
  const MemberSet before = plane_.members();
  hear_admitted(lower_, 2, 7, 1);
  EXPECT_FALSE(has_event("failure.dead"));
  hear_admitted(lower_, 3, 7, 4);  // which the committed version 5 contradicts
  EXPECT_FALSE(has_event("failure.dead"));
  EXPECT_EQ(plane_.members(), before);
  EXPECT_FALSE(downed_);
}

TEST_F(LowerIncarnationTest, ADelayedDigestOfItsPredecessorDoesNotEndIt) {
  hear_admitted(lower_, 2, 7, 7);
  hear_brief(first_, 1, 5, true);
  EXPECT_FALSE(has_event("failure.dead"));
  hear_brief(first_, 3, 6, true);  // it had won a term without this node
  EXPECT_FALSE(has_event("failure.dead"));
  hear_brief(info("a", 6, "a"), 2, 9, true);
  EXPECT_TRUE(has_event("failure.dead"));
}

// Found by the simulator: a control loop that comes late hears of all of it at once, and the table
// may still name the node.
TEST_F(ListenerTest, WhoCameAndDiedBetweenTwoLooksIsGone) {
  hear(first_, 1, 4, three_, false, true);
  looks_ = false;
  hear(first_, 1, 5, four_, false, true);
  dead_ = {joiner_.key};
  hear(first_, 1, 5, four_, false, true);
  dead_ = {};
  hear(first_, 1, 6, three_, false, true);
  look();
  EXPECT_THAT(parted_, testing::ElementsAre(Parting::dead));
}

// Found by the simulator: the next incarnation has to be told, too, or it joins again.
TEST_F(ListenerTest, WhoIsToldToLeaveWhenItWakesUpTooLateLosesItsPlace) {
  hear(first_, 1, 4, three_, false, true);
  now_ += 1min;
  plane_.leave(now_);
  looked_ = plane_.take_outputs();
  const auto has = [this](auto* kind) {
    using Kind = std::remove_pointer_t<decltype(kind)>;
    return std::any_of(looked_.begin(), looked_.end(), [](const ControlOutput& output) {
      return std::holds_alternative<Kind>(output);
    });
  };
  EXPECT_TRUE(has(static_cast<DownSelf*>(nullptr)));
  EXPECT_FALSE(has(static_cast<LeaveDone*>(nullptr)));
}

// Found by the simulator: it missed the versions in which the member left, gave up what was still
// on its way from it, and sent later messages past it.
TEST_F(ListenerTest, WhoLeftInVersionsThatWereMissedIsNotTakenForDead) {
  hear(first_, 1, 4, four_, false, true);
  left_ = {joiner_.key};
  hear(first_, 1, 9, three_, false, true);
  EXPECT_THAT(parted_, testing::ElementsAre(Parting::left));
}

TEST_F(ListenerTest, WhoIsRemovedWhileItLeavesIsDead) {
  hear(first_, 1, 4, four_, false, true);
  leaves_ = true;
  hear(joiner_, 1, 4, four_, false, true);
  hear(first_, 1, 5, three_, false, true);
  EXPECT_THAT(parted_, testing::ElementsAre(Parting::dead));
}

// Found by the simulator: nobody was left who could say whether the removal counted, so it waited
// for ever, in a cluster of its own that could decide nothing.
TEST_F(ListenerTest, WhoIsRemovedByMembersThatDieGivesUp) {
  hear(first_, 1, 4, three_, false, true);
  hear(first_, 1, 5, {first_, second_}, false, false, three_);
  plane_.on_proof_of_death(now_, first_.key);
  look();
  EXPECT_FALSE(downed_) << "the second one may still say whether it counts";
  plane_.on_proof_of_death(now_, second_.key);
  look();
  EXPECT_TRUE(downed_);
}

}  // namespace
}  // namespace shardbus::control
