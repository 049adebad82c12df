#include "runtime/durable/recent_events.hpp"

#include <gtest/gtest.h>

namespace shardbus::runtime::recent_events_test {
namespace {

constexpr std::size_t kLimit = 100'000;

struct Written {
  void commit(RecentEvents& recent, std::size_t bytes, std::int64_t time_ms = 5) {
    const store::EntityWrite write{.id = "a",
                                   .expected_revision = revision,
                                   .revision = revision + 1,
                                   .events = {{revision + 1, 1, std::string(bytes, 'x')}}};
    recent.on_committed(tail, write, 3, time_ms);
    ++revision;
  }
  [[nodiscard]] bool has(std::uint64_t wanted) const {
    return tail != nullptr && tail->read({.lowest = wanted, .highest = wanted, .limit = 1});
  }

  RecentEvents::Tail tail;
  std::uint64_t revision = 0;
};

TEST(RecentEvents, TheOldestCommitsOfAllEntitiesGoFirst) {
  RecentEvents recent(kLimit);
  Written idle, busy;
  idle.commit(recent, 1000);
  for (int i = 0; i < 50; ++i) busy.commit(recent, 1000);
  EXPECT_TRUE(idle.has(1) && busy.has(1));
  for (int i = 50; i < 1000; ++i) busy.commit(recent, 1000);
  EXPECT_FALSE(idle.has(1));
  EXPECT_FALSE(busy.has(1000 - kLimit / 1000));
  EXPECT_TRUE(busy.has(950) && busy.has(1000));
}

TEST(RecentEvents, AHugeWriteDisplacesNothing) {
  RecentEvents recent(kLimit);
  Written small, huge;
  small.commit(recent, 10);
  huge.commit(recent, 10);
  huge.commit(recent, kLimit);
  EXPECT_TRUE(small.has(1));
  EXPECT_FALSE(huge.has(1) || huge.has(2));
}

TEST(RecentEvents, ACommitWithoutATimeEndsTheTail) {
  RecentEvents recent(kLimit);
  Written entity;
  entity.commit(recent, 10);
  entity.commit(recent, 10, 0);
  entity.commit(recent, 10);
  EXPECT_FALSE(entity.has(1) || entity.has(2));
  EXPECT_TRUE(entity.has(3));
}

TEST(RecentEvents, AWriteThatOnlyTrimsLeavesTheRest) {
  RecentEvents recent(kLimit);
  Written entity;
  for (int i = 0; i < 3; ++i) entity.commit(recent, 10);
  recent.on_committed(
      entity.tail, {.id = "a", .expected_revision = 3, .revision = 3, .remove_events_to = 2}, 3, 0);
  EXPECT_FALSE(entity.has(2));
  EXPECT_TRUE(entity.has(3));
}

}  // namespace
}  // namespace shardbus::runtime::recent_events_test
