// What the read cache sends and keeps, reply by reply.
#include <gmock/gmock.h>

#include "api/hotkeys/reply_store.hpp"
#include "hotkeys/held_asks.hpp"

namespace shardbus::test {
namespace {

struct Cached : testing::Test {
  EntityRef plain(const std::string& id = "a") const { return {via, "t", id}; }
  EntityRef wrapped(const std::string& id = "a") const { return cache.wrap(plain(id), {"get"}); }
  // Open asks and their messenger own each other.
  void TearDown() override {
    via->asks.clear();
    via->timers.clear();
  }

  std::shared_ptr<HeldAsks> via = std::make_shared<HeldAsks>();
  ReadCache cache{{.ttl = 1h, .shared_timeout = 0ms}};
};

TEST_F(Cached, IdenticalReadsShareOneAskAndThenHit) {
  const Outcome first = call(wrapped()), second = call(wrapped());
  const Outcome other_payload = call(wrapped(), "get", 1h, 1), other_id = call(wrapped("b"));
  ASSERT_EQ(via->asks.size(), 3U);
  EXPECT_TRUE(via->timers.empty());
  via->reply(7);
  EXPECT_EQ(*first + *second + *other_payload + *other_id, "77");
  EXPECT_EQ(wrapped().ask<int>("get", 0).value(), 7);
  const ReadCacheStats stats = cache.stats();
  EXPECT_EQ(std::tuple(stats.hits, stats.shared, stats.asks, stats.entries),
            std::tuple(1, 1, 3, 1));
}

TEST_F(Cached, ErrorsAndSingleFlightKeepNothing) {
  const Outcome first = call(wrapped()), second = call(wrapped());
  via->fail(Errc::handler_failed);
  EXPECT_EQ(*first + *second, "handler_failedhandler_failed");
  EXPECT_EQ(*call(wrapped()), "");
  via->reply(1);
  cache = ReadCache::single_flight();
  call(wrapped());
  via->reply(2);
  EXPECT_EQ(*call(wrapped()), "");
}

TEST_F(Cached, AnInvalidatedAskIsNeitherJoinedNorKept) {
  call(wrapped("ab"));
  via->reply(5);
  const Outcome before = call(wrapped());
  cache.invalidate(plain());
  const Outcome after = call(wrapped());
  via->reply(1);
  EXPECT_EQ(*before + *after + *call(wrapped()), "1");
  via->reply(2);
  EXPECT_EQ(*after + *call(wrapped()) + *call(wrapped("ab")), "225");
  cache.clear();
  EXPECT_EQ(cache.stats().bytes, 0U);
}

TEST_F(Cached, EveryFormOfWriteInvalidates) {
  const auto misses_and_fills = [&] {
    EXPECT_EQ(*call(wrapped()), "");
    HeldAsks::Ask read = std::move(via->asks.back());
    via->asks.pop_back();
    read.done({Errc::ok, {}, "\x01"});
    EXPECT_EQ(*call(wrapped()), "1");
  };
  misses_and_fills();
  wrapped().tell("set").check();
  misses_and_fills();
  wrapped().ask<void>("set").value();
  misses_and_fills();
  call(wrapped(), "set");
  misses_and_fills();  // overtakes the write
  via->fail(Errc::timeout);
  misses_and_fills();
}

TEST_F(Cached, AnImpatientReaderTimesOutAlone) {
  cache = ReadCache({.ttl = 1h, .shared_timeout = 1h});
  const Outcome impatient = call(wrapped(), "get", 20ms), patient = call(wrapped(), "get", 2h);
  EXPECT_GT(via->asks.at(0).timeout, 59min);
  via->fire_timer();
  EXPECT_EQ(*impatient + *patient, "timeout");
  EXPECT_EQ(via->asks.size(), 1U);
  via->reply(3);
  EXPECT_EQ(*impatient + *patient, "timeout3");
}

TEST_F(Cached, APatientReaderOutlastsTheSharedAsk) {
  const Outcome first = call(wrapped()), patient = call(wrapped(), "get", 3h);
  via->fail(Errc::timeout);
  EXPECT_EQ(*first + *patient, "timeout");
  EXPECT_GT(via->asks.at(0).timeout, 2h);
  via->reply(4);
  EXPECT_EQ(*patient, "4");
}

TEST_F(Cached, AStoppedClientDoesNotFailTheReadsOfAnother) {
  const auto other = std::make_shared<HeldAsks>();
  const Outcome own = call(wrapped()), theirs = call(cache.wrap({other, "t", "a"}, {"get"}));
  via->fail(Errc::stopped);
  other->reply(6);
  EXPECT_EQ(*own + *theirs, "stopped6");
}

TEST_F(Cached, AsksOutliveTheCacheAndACallbackThatThrows) {
  wrapped().ask<int>("get", 0, 1h, [](const Result<int>&) { throw std::runtime_error("mine"); });
  const Outcome second = call(wrapped());
  cache = ReadCache();
  EXPECT_THROW(via->reply(8), std::runtime_error);
  EXPECT_EQ(*second, "8");
}

TEST_F(Cached, RetriesAreSharedAndOperationsBypassIt) {
  const Outcome outer = call(wrapped().with_retry());
  const Outcome inner = call(cache.wrap(plain().with_retry(), {"get"}));
  via->fail(Errc::overloaded);
  via->fire_timer();
  via->reply(9);
  EXPECT_EQ(*outer + *inner, "99");
  call(wrapped().with_operation("x").with_retry());
  call(cache.wrap(plain().with_operation("y"), {"get"}));
  EXPECT_EQ(via->asks.size(), 2U);
}

TEST_F(Cached, ATracedReadIsStillCached) {
  const std::string parent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
  call(wrapped().with_trace(parent).with_retry());
  EXPECT_THAT(via->asks.at(0).message.headers, testing::HasSubstr(parent));
  via->reply(1);
  EXPECT_EQ(*call(wrapped().with_retry().with_trace(parent)), "1");
}

TEST_F(Cached, WaitersAreBoundedAndBadOptionsRefused) {
  cache = ReadCache({.max_waiters = 2});
  for (int round = 0; round < 2; ++round) {
    const std::string id = std::to_string(round);
    EXPECT_EQ(*call(wrapped(id)) + *call(wrapped(id)), "");
    EXPECT_EQ(*call(wrapped(id)), "overloaded");
    via->reply(1);
  }
  EXPECT_THROW(ReadCache({.ttl = -1ms}), std::invalid_argument);
  EXPECT_THROW(ReadCache({.max_entries = 0}), std::invalid_argument);
  EXPECT_THROW((void)cache.wrap(plain(), {}), std::invalid_argument);
}

TEST_F(Cached, AChainOfHitsDoesNotOverflowTheStack) {
  const EntityRef entity = wrapped();
  int left = 50'000;
  std::function<void()> next = [&] {
    entity.ask<int>("get", 0, 1h, [&](const Result<int>& got) {
      if (got.value_or(0) == 1 && --left > 0) next();
    });
  };
  next();
  via->reply(1);
  while (!via->timers.empty()) via->fire_timer();
  EXPECT_EQ(left, 0);
}

TEST(ReplyStore, ExpiresAndEvictsTheLeastRecentlyUsed) {
  const Time start{}, end = start + 1s;
  detail::ReplyStore store(2, 100);
  store.put("a", "1", end);
  store.put("b", "2", end);
  EXPECT_EQ(*store.find("a", end - 1ns), "1");
  store.put("c", "3", end);
  EXPECT_EQ(store.find("b", start), nullptr);
  store.put("d", std::string(100, 'x'), end);
  EXPECT_EQ(std::tuple(store.entries(), store.bytes()), std::tuple(2, 4));
  store.put("d", std::string(99, 'x'), end);
  EXPECT_EQ(std::tuple(store.entries(), store.bytes()), std::tuple(1, 100));
  EXPECT_EQ(store.find("d", end), nullptr);
  EXPECT_EQ(store.bytes(), 0U);
}

}  // namespace
}  // namespace shardbus::test
