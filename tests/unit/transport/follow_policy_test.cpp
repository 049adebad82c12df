#include "transport/follow_policy.hpp"

#include <gtest/gtest.h>

namespace shardbus::transport {
namespace {

// How often the I/O thread's mask changes while the poller changes core every `stay` turns.
std::uint32_t mask_changes(FollowPolicy& policy, std::uint32_t turns, std::uint32_t stay) {
  std::uint32_t changes = 0;
  int before = FollowPolicy::kAnyCore;
  for (std::uint32_t turn = 0; turn < turns; ++turn) {
    const int core = policy.after_turn(static_cast<int>(turn / stay % 2));
    if (core != before) ++changes;
    before = core;
  }
  return changes;
}

TEST(FollowPolicy, FollowsAPollerThatSeldomMoves) {
  FollowPolicy policy;
  for (std::uint32_t turn = 0; turn < 10'000; ++turn) {
    const int core = static_cast<int>(turn / FollowPolicy::kTurnsPerMove % 4);
    ASSERT_EQ(policy.after_turn(core), core) << turn;
  }
}

TEST(FollowPolicy, HardlyMovesTheThreadWhileThePollerKeepsChangingCore) {
  for (const std::uint32_t stay : {1U, 2U, 8U}) {
    FollowPolicy policy;
    EXPECT_LT(mask_changes(policy, 100'000, stay), 500U) << stay;
  }
}

TEST(FollowPolicy, ReleasesTheThreadAndFollowsAgainLater) {
  FollowPolicy policy;
  (void)mask_changes(policy, 2 * FollowPolicy::kBurstMoves, 1);
  EXPECT_EQ(policy.after_turn(1), FollowPolicy::kAnyCore);
  for (std::uint32_t turn = 0; turn < FollowPolicy::kPausedTurns; ++turn) policy.after_turn(1);
  EXPECT_EQ(policy.after_turn(1), 1);
}

}  // namespace
}  // namespace shardbus::transport
