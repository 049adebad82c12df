// The limits of a member set. Its life is in tests/golden/membership.
#include "core/membership/membership.hpp"

#include <gtest/gtest.h>

namespace shardbus::membership {
namespace {

NodeInfo node(std::uint64_t number) {
  NodeInfo info;
  info.name = "n" + std::to_string(number);
  info.incarnation = 1;
  info.key = NodeKey{number};
  return info;
}

// It goes out with every list, so it must not grow for as long as a cluster lives.
TEST(MemberSetLimits, OnlyTheLastThatLeftAreNamed) {
  const auto always = [](const MemberSet&, const KeySet&, const KeySet&) {
    return Authority::full;
  };
  Membership membership({node(1).key, always});
  membership.step(Time{}, Create{node(1)});
  const std::uint64_t last = kLeftMax + 3;
  for (std::uint64_t i = 2; i <= last; ++i) {
    const NodeInfo comes = node(i);
    Wishes wishes;
    wishes.joiners = {comes};
    membership.step(Time{}, Decide{Term{1}, wishes});
    wishes = {};
    wishes.leaving = {comes.key};
    wishes.drained = {comes.key};
    for (int state = 0; state < 3; ++state) {  // up, leaving, exiting
      membership.step(Time{}, Seen{comes.key, brief_of(membership.set())});
      membership.step(Time{}, Decide{Term{1}, wishes});
    }
  }
  EXPECT_EQ(membership.set().members.size(), 1U);
  ASSERT_EQ(membership.set().left.size(), kLeftMax);
  EXPECT_EQ(membership.set().left.front(), NodeKey{4});
  EXPECT_EQ(membership.set().left.back(), NodeKey{last});
}

using Ages = std::map<std::uint64_t, std::uint64_t>;  // by node

MemberSet version(std::uint64_t term, std::uint64_t number, const Ages& ages,
                  KeySet previous = {}) {
  MemberSet set;
  set.stamp = {Term{term}, NodeKey{ages.begin()->first}, number};
  for (const auto& [key, age] : ages) set.members.push_back({node(key), MemberState::up, age});
  set.counted = previous.empty();
  set.previous = std::move(previous);
  return set;
}

// What node 9 makes of the second set.
std::string after(const MemberSet& first, const MemberSet& second) {
  Membership membership({NodeKey{9}, {}});
  membership.step(Time{}, Seen{first.stamp.claimant, first});
  const auto outputs = membership.step(Time{}, Seen{second.stamp.claimant, second});
  const std::string text = to_text(outputs.back());
  return text.substr(0, text.find(' '));
}

TEST(MemberSetForks, AJoinerThatBothSidesAdmitDoesNotChangeSides) {
  const MemberSet mine = version(6, 48, {{1, 1}, {9, 47}});
  EXPECT_EQ(after(mine, version(8, 46, {{2, 2}, {9, 46}})), "forked");
  EXPECT_EQ(after(mine, version(8, 50, {{2, 2}, {9, 47}})), "forked");
  EXPECT_EQ(after(mine, version(8, 53, {{2, 50}, {9, 53}})), "forked");
}

TEST(MemberSetForks, TheFlagOfItsAdmissionNeedNotHaveArrived) {
  const MemberSet mine = version(6, 48, {{1, 1}, {9, 47}}, {NodeKey{1}, NodeKey{9}});
  EXPECT_EQ(after(mine, version(8, 53, {{2, 50}, {9, 53}})), "forked");
}

TEST(MemberSetForks, ARemovedMemberDoesNotComeBack) {
  EXPECT_EQ(after(version(3, 26, {{9, 1}}), version(4, 30, {{2, 2}, {9, 1}})), "forked");
}

TEST(MemberSetForks, AChangeThatNeverCountedMayBeUndone) {
  const MemberSet next = version(4, 30, {{1, 1}, {2, 2}, {9, 7}});
  EXPECT_EQ(after(version(3, 5, {{1, 1}, {2, 2}, {9, 5}}, {NodeKey{1}, NodeKey{2}}), next),
            "adopted");
  EXPECT_EQ(after(version(3, 9, {{1, 1}, {9, 7}}, {NodeKey{1}, NodeKey{2}, NodeKey{9}}), next),
            "adopted");
}

}  // namespace
}  // namespace shardbus::membership
