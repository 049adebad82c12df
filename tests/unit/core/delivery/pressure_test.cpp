#include <gtest/gtest.h>

#include "core/delivery/credit.hpp"
#include "core/delivery/pressed_targets.hpp"
#include "core/delivery/reply_window.hpp"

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

int fill(ReplyWindow& window, ReplyWindow::Class of) {
  int asked = 0;
  for (; window.admits(of) && asked < 5000; ++asked) window.on_ask(of);
  return asked;
}

TEST(ReplyWindowTest, LearnsTheSizeOfEachClass) {
  const auto get = ReplyWindow::class_of("kv", "get");
  const auto set = ReplyWindow::class_of("kv", "set");
  ReplyWindow window;
  EXPECT_EQ(fill(window, set), 16);
  window.on_reply(set, 1);
  EXPECT_EQ(fill(window, set), 5000);
  EXPECT_EQ(fill(window, get), 16);
  window.on_error(get);
  EXPECT_EQ(fill(window, get), 1) << "an error says nothing about the size";
  window.on_reply(get, 512 << 10);
  EXPECT_EQ(fill(window, get), 17);
}

TEST(ReplyWindowTest, WidensWithoutRepliesAndNarrowsAgain) {
  ReplyWindow window;
  EXPECT_EQ(fill(window, 0), 16);
  window.widen(0);
  EXPECT_EQ(fill(window, 0), 48);
  window.on_error(0);
  window.narrow();
  EXPECT_FALSE(window.admits(0));
}

TEST(ReplyWindowTest, AKnownSizeWidensSlowly) {
  ReplyWindow window;
  window.on_ask(0);
  window.on_reply(0, 1 << 20);
  window.widen(0);
  EXPECT_EQ(fill(window, 0), 128);
  EXPECT_EQ(window.patience(0), std::chrono::seconds(1));
  window.widen(0);
  EXPECT_EQ(fill(window, 0), 1024 - 128);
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
