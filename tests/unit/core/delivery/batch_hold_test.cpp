#include "core/delivery/batch_hold.hpp"

#include <gtest/gtest.h>

namespace shardbus::core {
namespace {

class BatchHoldTest : public testing::Test {
 protected:
  BatchHoldTest() { hold_.on_sent(now_, 64); }

  Time now_ = Time{} + std::chrono::hours(1);
  BatchHold hold_;
};

TEST_F(BatchHoldTest, HoldsUntilMostRepliesHaveCome) {
  for (std::uint64_t replies = 1; replies <= 56; ++replies) {
    hold_.on_reply();
    EXPECT_EQ(hold_.holds(now_, replies, 100), replies < 56) << replies;
  }
  EXPECT_EQ(hold_.until(), kNever);
}

TEST_F(BatchHoldTest, LaterFramesDoNotProlongAHold) {
  EXPECT_TRUE(hold_.holds(now_, 1, 100));
  hold_.on_sent(now_ + BatchHold::kLongest / 2, 8);
  EXPECT_EQ(hold_.until(), now_ + BatchHold::kLongest);
  EXPECT_FALSE(hold_.holds(now_ + BatchHold::kLongest, 1, 100));
}

TEST_F(BatchHoldTest, ALoneAskDoesNotWaitForAsksThatStayOpen) {
  now_ += BatchHold::kLongest;
  hold_.on_sent(now_, 1);
  hold_.on_reply();
  EXPECT_FALSE(hold_.holds(now_, 1, 100));
  hold_.on_reply();  // to one of the old ones
  EXPECT_FALSE(hold_.holds(now_, 1, 100));
}

TEST_F(BatchHoldTest, EmptyFullAndHurriedBatchesAreNotHeld) {
  EXPECT_FALSE(hold_.holds(now_, 0, 0));
  EXPECT_FALSE(hold_.holds(now_, 1, BatchHold::kFullBytes));
  hold_.hurry();
  EXPECT_FALSE(hold_.holds(now_, 1, 100));
  EXPECT_TRUE(hold_.holds(now_, 1, 100));
}

}  // namespace
}  // namespace shardbus::core
