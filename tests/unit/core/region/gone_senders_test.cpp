#include <gtest/gtest.h>

#include "core/region/sender_marks.hpp"

namespace shardbus::core {

TEST(SenderMarks, RefuseAnOvertakenMessageAfterItsSenderHasGone) {
  const Generation older{Term{1}, NodeKey{1}, 1};
  const Generation newer{Term{1}, NodeKey{1}, 2};
  SenderMarks marks;
  for (std::uint64_t sender = 1; sender <= 1000; ++sender) {
    ASSERT_TRUE(marks.admit(sender, newer));
    marks.retire(sender);
    ASSERT_FALSE(marks.admit(sender, older));
  }
  EXPECT_EQ(marks.take().size(), SenderMarks::kGoneMax);
}

}  // namespace shardbus::core
