#include "core/subscription/state_periods.hpp"

#include <gtest/gtest.h>

namespace shardbus::subscription::state_periods_test {
namespace {

TEST(PeriodsOfStates, EndAtTheNextEventOrErase) {
  StatePeriods periods;
  EXPECT_FALSE(periods.note_other(4));
  EXPECT_TRUE(periods.note_state(5));
  EXPECT_FALSE(periods.note_state(6));
  EXPECT_TRUE(periods.note_other(7));
  EXPECT_FALSE(periods.note_other(8));
  EXPECT_TRUE(periods.note_state(9));
  EXPECT_FALSE(periods.overlaps(1, 4));
  EXPECT_TRUE(periods.overlaps(6, 7));
  EXPECT_FALSE(periods.overlaps(7, 8));
  EXPECT_TRUE(periods.overlaps(100, 100));
  EXPECT_FALSE(periods.overlaps(6, 5));
}

TEST(PeriodsOfStates, LeaveGapsUntilOneHasNoEnd) {
  using Gap = StatePeriods::Period;
  StatePeriods periods({{5, 6}, {8, 9}, {13, 0}});
  EXPECT_EQ(periods.gap_after(1), (Gap{2, 4}));
  EXPECT_EQ(periods.gap_after(4), (Gap{7, 7}));
  EXPECT_EQ(periods.gap_after(6), (Gap{7, 7}));
  EXPECT_EQ(periods.gap_after(10), (Gap{11, 12}));
  EXPECT_EQ(periods.gap_after(12), std::nullopt);
  periods.note_other(15);
  EXPECT_EQ(periods.gap_after(12), (Gap{15, 0}));
  EXPECT_EQ(periods.gap_after(20), (Gap{21, 0}));
}

TEST(PeriodsOfStates, ForgetNoStateBeyondTheirLimit) {
  StatePeriods periods;
  for (std::uint64_t revision = 1; revision < 200; revision += 2) {
    periods.note_state(revision);
    periods.note_other(revision + 1);
  }
  EXPECT_EQ(periods.all().size(), StatePeriods::kMax);
  for (std::uint64_t revision = 1; revision < 200; revision += 2)
    EXPECT_TRUE(periods.overlaps(revision, revision)) << revision;
  EXPECT_FALSE(periods.overlaps(198, 198));
}

}  // namespace
}  // namespace shardbus::subscription::state_periods_test
