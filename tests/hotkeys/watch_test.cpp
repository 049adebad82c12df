// Watches in C++, and the read cache that they feed.
#include <gmock/gmock.h>

#include <future>
#include <shardbus/client.hpp>

#include "hotkeys/held_asks.hpp"
#include "integration/control/cluster.hpp"
#include "wire/watch_codec.hpp"

namespace shardbus::test::watch_test {

struct Look {};
struct Gauge {
  int handle(const int& amount) { return value += amount; }
  int handle(const Look&) { return value; }
  [[nodiscard]] int save() const { return value; }
  void load(int saved) { value = saved; }

  int value = 0;
};

// The parameter is the number of handler threads.
struct Watching : testing::TestWithParam<std::uint32_t> {
  static NodeOptions options() {
    NodeOptions options;
    options.workers = GetParam();
    return options;
  }
  Watching() {
    node.host<Gauge>("gauge", {.shard_count = 4}, on<int>("add"), on<Look>("get").read_only())
        .check();
    node.wait_ready(30s).check();
  }
  void add() const { EXPECT_TRUE(gauge.ask<int>("add", 1, 30s)); }

  Node node = start("a", nullptr, options());
  EntityRef gauge = node.entity("gauge", "g");
};

TEST_P(Watching, ARangeYieldsEachChangeAndEndsWithTheError) {
  std::string seen;
  Watch<int> watch = gauge.watch<int>("get");
  for (const Result<int>& value : watch) {
    seen += value ? std::to_string(*value) : std::string(value.error().name());
    value&&* value < 3 ? add() : watch.close();
  }
  EXPECT_EQ(seen, "0123cancelled");
}

TEST_P(Watching, ATimeoutLosesNoValue) {
  Watch<int> watch = gauge.watch<int>("get");
  EXPECT_EQ(watch.next().value(), 0);
  EXPECT_EQ(watch.next(1ms).error().code(), Errc::timeout);
  add();
  EXPECT_EQ(watch.next(30s).value(), 1);
}

TEST_P(Watching, AStateThatPassivationDiscardsIsNotShownAnyMore) {
  add();
  Watch<int> watch = gauge.watch<int>("get");
  EXPECT_EQ(watch.next().value(), 1);
  EXPECT_TRUE(gauge.passivate(30s).value());
  EXPECT_EQ(watch.next(30s).value(), 0);
}

TEST_P(Watching, AWriteIsRefusedAndDoesNotRun) {
  add();
  EXPECT_THAT(gauge.watch<int>("add", 5).next().error().text(),
              testing::HasSubstr("is not read-only"));
  EXPECT_EQ(gauge.watch<int>("get").next().value(), 1);
}

TEST_P(Watching, AStopTokenAndAStoppingNodeEndAWait) {
  std::stop_source stop;
  for (const Errc expected : {Errc::cancelled, Errc::stopped}) {
    stop = {};
    Watch<int> watch = gauge.with_cancellation(stop.get_token()).watch<int>("get");
    EXPECT_EQ(watch.next().value(), 0);
    auto ended = std::make_shared<std::promise<Errc>>();
    std::future<Errc> code = ended->get_future();
    watch.next([ended](const Result<int>& got) { ended->set_value(got.error().code()); });
    EXPECT_EQ(watch.next().error().code(), Errc::invalid_argument);
    expected == Errc::cancelled ? void(stop.request_stop()) : void(node.stop());
    EXPECT_EQ(code.get(), expected);
  }
}

TEST_P(Watching, ACacheFollowsWritesThatBypassIt) {
  const ReadCache cache({.watch = true});
  const EntityRef cached = cache.wrap(gauge, {"get"});
  for (int expected = 0; expected < 3; ++expected, add()) {
    for (int tries = 0; cached.ask<int>("get").value() != expected; ++tries) {
      ASSERT_LT(tries, 30'000);
      std::this_thread::sleep_for(1ms);
    }
  }
  EXPECT_EQ(cache.stats().asks, 1U);
  EXPECT_EQ(cache.wrap(gauge, {"add"}).ask<int>("add", 1).error().code(), Errc::invalid_argument);
}

INSTANTIATE_TEST_SUITE_P(Threads, Watching, testing::Values(0U, 2U));

TEST(WatchedCache, DropsAnEntryWithItsWatchAndAWatchWithItsEntry) {
  const auto via = std::make_shared<HeldAsks>();
  const ReadCache cache({.shared_timeout = 0ms, .watch = true});
  const EntityRef cached = cache.wrap({via, "t", "a"}, {"get"});
  call(cached);
  via->reply(1);
  via->fail(Errc::unknown_outcome);
  EXPECT_EQ(*call(cached), "");
  via->reply(2);
  cache.clear();
  EXPECT_TRUE(via->asks.at(0).message.stop->stop_requested());
  HeldAsks::end(via->asks, {Errc::ok, {}, wire::packed(wire::WatchAnswer{"c", pack(3)})});
  EXPECT_EQ(cache.stats().entries, 0U);
  EXPECT_TRUE(via->asks.empty());
}

}  // namespace shardbus::test::watch_test
