// The pure parts of the entity runtime.
#include <gtest/gtest.h>
#include <algorithm>
#include <map>

#include "base/random.hpp"
#include "core/entity/entity_state.hpp"
#include "core/shard/mailbox.hpp"
#include "core/shard/operation_window.hpp"
#include "core/shard/timer_table.hpp"
#include "core/shard/usage_order.hpp"

namespace shardbus::core {

namespace {

using namespace std::chrono_literals;

constexpr Time kStart = Time{} + 1h;

struct Numbered {
  std::uint64_t sequence = 0;
  Numbered* next = nullptr;
  std::size_t bytes = 3;
};

TEST(Mailbox, StaysInOrderWhenMessagesAreTakenAndPutBack) {
  Random random(1);
  Mailbox<Numbered> mailbox;
  std::set<std::uint64_t> model;
  std::vector<std::unique_ptr<Numbered>> out;
  for (std::uint64_t step = 0; step < 2000; ++step) {
    const std::uint64_t choice = random.below(4);
    Numbered* const some = mailbox.find([&](const Numbered&) { return random.chance(0.5); });
    if (choice == 0) {
      mailbox.push(std::make_unique<Numbered>(Numbered{*model.insert(step).first}));
    } else if (choice == 1 && !out.empty()) {
      model.insert(out.back()->sequence);
      mailbox.put_back(std::move(out.back()));
      out.pop_back();
    } else if (some != nullptr) {
      model.erase(some->sequence);
      out.push_back(mailbox.take(*some));
    }
    std::vector<std::uint64_t> order;
    for (const Numbered& message : mailbox) order.push_back(message.sequence);
    ASSERT_TRUE(std::ranges::equal(order, model));
    ASSERT_EQ(mailbox.size(), model.size());
  }
}

TEST(UsageOrder, AlwaysKnowsTheIdlestItem) {
  for (const std::size_t protected_items : {0U, 5U}) {
    Random random(2);
    UsageOrder<std::uint64_t> order;
    order.protect_up_to(protected_items);
    std::map<std::uint64_t, std::pair<Time, std::uint32_t>> model;
    for (Time now = kStart; now < kStart + 3s; now += 1ms) {
      const std::uint64_t item = random.below(20);
      auto& [used, handle] = model[item];
      used = now;
      if (handle == 0) {
        handle = order.add(item, now);
      } else {
        random.chance(0.5) ? order.use(handle, now) : order.refresh(handle, now);
      }
      if (order.size() > 10) order.remove(model.extract(order.victim()).mapped().second);
      const auto idlest = std::ranges::min_element(model, {}, [](auto& one) { return one.second; });
      ASSERT_EQ(order.idlest(), idlest->first);
      ASSERT_TRUE(protected_items > 0 || order.victim() == idlest->first);
    }
  }
}

TEST(EntityRules, TheBackoffDoublesUpToItsLimit) {
  EXPECT_EQ(restart_delay({}, 1), 100ms);
  EXPECT_EQ(restart_delay({}, 4), 800ms);
  EXPECT_EQ(restart_delay({}, 255), 10s);
}

TEST(EntityRules, AStopWaitsForTurnsAndComesBeforeMessages) {
  Life life;
  EntityState state;
  EntityState::begin(life, Phase::active);
  state.on_turn_opened(MethodAccess::exclusive);
  state.request_stop(EntityState::Stop::before_next, StopReason::requested);
  EXPECT_EQ(state.next(life, {}, kStart), Step::wait);
  state.on_turn_closed(MethodAccess::exclusive);
  EXPECT_EQ(state.next(life, {.has_message = true}, kStart), Step::deactivate);
  state.on_stopping(life);
  EXPECT_EQ(state.next(life, {.has_message = true}, kStart), Step::wait);
  EntityState::end(life, &state);
  state.set_has_timers(true);
  EXPECT_EQ(state.next(life, {.draining = true}, kStart), Step::wait);
}

TEST(TimerTable, APeriodicTimerHasOneTickQueuedAndDoesNotDrift) {
  TimerTable timers;
  timers.set(1, "e", {"t", 10ms, 10ms}, kStart);
  EXPECT_FALSE(timers.fire(kStart + 9ms));
  timers.consume(timers.fire(kStart + 12ms).value().serial, kStart + 13ms);
  EXPECT_EQ(timers.next_deadline(), kStart + 20ms);
  const std::uint64_t late = timers.fire(kStart + 1s).value().serial;
  EXPECT_FALSE(timers.fire(kStart + 1s));
  timers.consume(late, kStart + 1s);
  EXPECT_EQ(timers.next_deadline(), kStart + 1010ms);
}

TEST(TimerTable, AShardTakesItsFiredAndArmedTimersWithTheTimeLeft) {
  TimerTable timers;
  timers.set(1, "e", {"fired", 1ms}, kStart);
  timers.set(1, "e", {"armed", 1s}, kStart);
  timers.set(2, "e", {"other", 1s}, kStart);
  const std::uint64_t serial = timers.fire(kStart + 1ms).value().serial;
  const std::vector<SavedTimer> taken = timers.take_shard(1, kStart + 400ms);
  ASSERT_EQ(taken.size(), 2U);
  EXPECT_EQ(taken[0].timer.name, "fired");
  EXPECT_EQ(taken[1].timer.delay, 600ms);
  EXPECT_FALSE(timers.is_fired(serial));
  timers.cancel_all(2, "e");
  EXPECT_EQ(timers.bytes(), 0U);
}

TEST(OperationWindow, OldOperationsOfAnArrivingShardDoNotDisplaceNewOnes) {
  OperationWindow window;
  window.set_limits(2, 0);
  window.record({0, "e", "new"}, {1, kStart, Errc::ok, "r"});
  for (const char* id : {"a", "b", "c"})
    window.record({1, "e", id}, {1, kStart - 1s, Errc::ok, ""});
  EXPECT_EQ(window.size(), 2U);
  const auto taken = window.take_shard(ShardId{0}, kStart + 5s);
  ASSERT_EQ(taken.size(), 1U);
  EXPECT_EQ(taken[0].age, 5s);
  EXPECT_EQ(taken[0].reply, "r");
}

TEST(OperationWindow, LargeRepliesAreEvictedButTheirIdsStay) {
  OperationWindow window;
  window.set_limits(10, 1500);
  window.record({0, "e", "small"}, {1, kStart, Errc::ok, "r"});
  for (const char* id : {"a", "b"})
    window.record({0, "e", id}, {1, kStart, Errc::ok, std::string(1000, 'x')});
  EXPECT_EQ(window.find({0, "e", "small"})->reply, "r");
  EXPECT_EQ(window.find({0, "e", "a"})->code, Errc::reply_evicted);
  EXPECT_EQ(window.find({0, "e", "b"})->reply.size(), 1000U);
}

}  // namespace

}  // namespace shardbus::core
