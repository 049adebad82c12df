#include <gtest/gtest.h>

#include "core/delivery/credit.hpp"
#include "core/delivery/pressed_targets.hpp"

namespace shardbus::core {
namespace {

void note_many(PressedTargets& targets, Pressure level) {
  for (int i = 0; i < 1000; ++i) targets.note("cart", std::to_string(i), level);
}

TEST(PressedTargetsTest, IgnoresWhatIsBelowItsFloor) {
  PressedTargets targets(Pressure::full);
  targets.note("cart", "a", Pressure::high);
  EXPECT_FALSE(targets.changed());
  targets.note("cart", "a", Pressure::full);
  EXPECT_EQ(targets.notices(), (PressureNotices{{"cart", "a", Pressure::full}}));
  targets.reported();
  targets.review([](auto, auto, auto) { return Pressure::high; });
  EXPECT_TRUE(targets.changed());
  EXPECT_EQ(targets.level(), Pressure::none);
  EXPECT_TRUE(targets.notices().empty());
}

TEST(PressedTargetsTest, ManyEntitiesBecomeTheirTypeButTheWorstIsKept) {
  PressedTargets targets;
  note_many(targets, Pressure::high);
  targets.note("cart", "stuck", Pressure::overflow);
  const PressureNotices notices = targets.notices();
  ASSERT_EQ(notices.size(), PressedTargets::kEntitiesMax + 1);
  EXPECT_EQ(notices.back(), (PressureNotice{"cart", std::nullopt, Pressure::high}));
  EXPECT_EQ(targets.level(), Pressure::overflow);
}

TEST(PressedTargetsTest, OneStuckEntityDoesNotHoldItsType) {
  PressedTargets targets;
  note_many(targets, Pressure::full);
  targets.review([](auto, auto, Pressure before) { return before; });
  EXPECT_FALSE(targets.notices().back().id.has_value());
  targets.review([](auto, auto id, auto) { return id == "0" ? Pressure::full : Pressure::none; });
  EXPECT_EQ(targets.notices(), (PressureNotices{{"cart", "0", Pressure::full}}));
}

TEST(CreditGrantTest, ExtendsByLittleAndNeverTakesBack) {
  CreditGrant credit(100, 1000, 2, 50);
  EXPECT_FALSE(credit.extend(0, 2, 50));
  EXPECT_TRUE(credit.receive(10));
  EXPECT_TRUE(credit.extend(0, 2, 50));
  EXPECT_EQ(credit.told_envelopes(), 3U);
  credit.renew();
  EXPECT_FALSE(credit.extend(0, 2, 50));
  EXPECT_EQ(credit.told_envelopes(), 101U);
  EXPECT_EQ(credit.told_bytes(), 1010U);
}

}  // namespace
}  // namespace shardbus::core
