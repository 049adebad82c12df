// Following and reading events from C++.
#include <gtest/gtest.h>

#include <future>
#include <shardbus/define.hpp>
#include <shardbus/testing.hpp>

namespace shardbus::followed {
namespace {

struct Raised {
  int by = 0;
  MSGPACK_DEFINE_MAP(by)
};
struct Lowered {
  int by = 0;
  MSGPACK_DEFINE_MAP(by)
};
struct Swing {
  int times = 0;
  MSGPACK_DEFINE_MAP(times)
};
using Change = std::variant<Raised, Lowered>;

struct Level {
  static constexpr auto kDefinition = define("level", method<Swing>("swing"));
  using StoredEvent = Raised;

  void apply(const Raised& event) { state += event.by; }
  void apply(const Lowered& event) { state -= event.by; }
  static void handle(const Swing& swing, Context& context) {
    for (int done = 0; done < swing.times; ++done) {
      context.emit(Raised{2});
      context.emit(Lowered{1});
    }
  }

  int state = 0;
};

constexpr milliseconds kEventWait{30'000};

struct Following : ClusterFixture<::testing::Test> {
  Following() { cluster.host(defined_type<Level>()); }
  auto level() { return cluster.entity<Level>("a"); }
};

TEST_F(Following, KindsWithEqualFieldsStayApartAndACrashLosesNone) {
  auto follower = level().follow<Change>();
  EXPECT_EQ(follower.next(milliseconds(1)).error().code(), Errc::timeout);
  for (int round = 0; round < 2; ++round) {
    ASSERT_TRUE(level().ask(Swing{1}));
    cluster.crash();
    EXPECT_EQ(std::get<Raised>(follower.next(kEventWait).value().event).by, 2);
    EXPECT_EQ(std::get<Lowered>(follower.next(kEventWait).value().event).by, 1);
  }
  const auto last = level().history<Change>({.before = "now", .limit = 2}, kEventWait).value();
  ASSERT_EQ(last.size(), 2);
  EXPECT_EQ((*level().follow<Change>(last[1].cursor).begin()).value().cursor, last[0].cursor);
}

TEST_F(Following, AnEventOfAnotherKindFailsOnlyItsOwnCall) {
  ASSERT_TRUE(level().ask(Swing{2}));
  auto follower = level().follow<Raised>(1);
  EXPECT_EQ(follower.next(kEventWait).error().code(), Errc::decode_failed);
  EXPECT_EQ(follower.next(kEventWait).value().revision, 3);
  follower.close();
  EXPECT_EQ(follower.next().error().code(), Errc::cancelled);
}

TEST_F(Following, AViewIntoAnEventStaysValid) {
  ASSERT_TRUE(level().ask(Swing{1}));
  const auto page = level().history<std::map<std::string_view, msgpack::object>>().value();
  EXPECT_EQ(page.at(1).event.at("by").as<int>(), 1);
}

TEST_F(Following, CallbacksGoThroughSeveralPagesWithoutNesting) {
  ASSERT_TRUE(level().ask(Swing{1200}, kEventWait));
  std::promise<Errc> ended;
  std::uint64_t seen = 0;
  auto follower = level().follow<Change>();
  std::function<void(const Follower<Change>::Item&)> take = [&](const auto& one) {
    if (!one) return ended.set_value(one.error().code());
    EXPECT_EQ(one->revision, ++seen);
    if (seen == 2400) follower.close();
    follower.next(take);
    EXPECT_EQ(one->revision, seen);
  };
  follower.next(take);
  EXPECT_EQ(ended.get_future().get(), Errc::cancelled);
  EXPECT_EQ(seen, 2400);
}

}  // namespace
}  // namespace shardbus::followed
