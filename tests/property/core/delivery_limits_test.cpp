// The limits that keep slow and hanging receivers of a subscription from holding up others.
#include <gtest/gtest.h>

#include "core/subscription/backoff.hpp"
#include "core/subscription/delivery_window.hpp"

namespace shardbus::subscription {
namespace {

TEST(DeliveryWindow, SourcesThatHangLeaveRoomForTheOthers) {
  DeliveryWindow window({}, 100, 1000);
  while (window.admits_slow()) window.take({1, 1, true});
  EXPECT_EQ(window.room(), 49);
  window.release({1, 1, true});
  EXPECT_TRUE(window.admits_slow());
}

TEST(DeliveryWindow, LargeEventsFillIt) {
  DeliveryWindow window({}, 100, 1000);
  window.take({1, 1001});
  EXPECT_EQ(window.room(), 0);
  window.release({1, 1001});
  EXPECT_EQ(window.room(), 100);
}

TEST(DeliveryWindow, ASharedReceiverGetsFewEventsWhileItIsSlow) {
  DeliveryWindow window({.to = "all"}, 8192, 1000);
  for (int round = 0; round < 1000; ++round) window.on_applied(true);
  EXPECT_EQ(window.size(), kRoundMax);
  for (int round = 0; round < 10; ++round) window.on_applied(false);
  EXPECT_EQ(window.size(), 4);
}

TEST(DeliveryBackoff, AReceiverThatHangsGetsMoreTimeUntilItsSourceIsParked) {
  Backoff backoff;
  for (int attempt = 0; attempt < 4; ++attempt) {
    EXPECT_FALSE(backoff.is_exhausted());
    backoff.on_timeout();
    EXPECT_EQ(backoff.next_delay(), milliseconds(20 << attempt));
  }
  EXPECT_TRUE(backoff.is_exhausted());
  backoff.on_progress();
  EXPECT_FALSE(backoff.is_exhausted());
  EXPECT_EQ(backoff.timeout(milliseconds(1)), milliseconds(16));
  backoff.on_quick_answer();
  EXPECT_EQ(backoff.timeout(milliseconds(1)), milliseconds(1));
}

}  // namespace
}  // namespace shardbus::subscription
