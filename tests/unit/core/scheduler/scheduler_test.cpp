#include <gtest/gtest.h>

#include <cmath>
#include <deque>

#include "base/random.hpp"
#include "core/scheduler/commit_window.hpp"
#include "core/scheduler/queue_meter.hpp"
#include "core/scheduler/reply_budget.hpp"

namespace shardbus::core::scheduler_test {

using namespace std::chrono_literals;

// Four slots behind one queue, with timeouts of 5 s.
struct QueueModel {
  static constexpr Duration kTimeout = 5s;

  void arrive(Time now) {
    run_until(now);
    if (waiting.empty()) meter = QueueMeter(now);
    if (meter.refusal(now, {kTimeout, mean, static_cast<double>(waiting.size())})) {
      ++refused;
      return;
    }
    waiting.push_back(now);
  }
  void run_until(Time now) {
    while (!waiting.empty()) {
      Time& slot = *std::ranges::min_element(free_at);
      const Time came = waiting.front();
      const Time start = std::max(slot, came);
      if (start > now) return;
      const HeadOfQueue head{start - came, came + kTimeout - start, mean,
                             waiting.back() + kTimeout - start};
      waiting.pop_front();
      if (head.left <= 0s || head.should_skip()) {
        ++late;
        continue;
      }
      const double draw = -std::log(static_cast<double>(random.between(1, 10000)) / 10000);
      slot = start + (varies ? std::chrono::duration_cast<Duration>(mean * draw) : mean);
      meter.on_served(start);
      ++(slot <= came + kTimeout ? answered : late);
    }
  }

  Duration mean;
  bool varies = false;
  Random random{7};
  QueueMeter meter{Time{}};
  std::array<Time, 4> free_at{};
  std::deque<Time> waiting{};
  double answered = 0, refused = 0, late = 0;
};

TEST(QueueMeterTest, AnOverloadedQueueWorksAtCapacityAndRefusesAtOnce) {
  for (const Duration mean : {50ms, 500ms}) {
    for (const auto& [load, varies] : {std::pair(2, false), {2, true}, {5, false}, {5, true}}) {
      QueueModel model{mean, varies};
      for (Time now{}; now < Time{200s}; now += mean / 4 / load) model.arrive(now);
      EXPECT_GT(model.answered, 0.9 * 4 * static_cast<double>(200s / mean));
      EXPECT_GT(model.refused, 0.9 * (model.refused + model.late));
    }
  }
}

TEST(QueueMeterTest, AQueueThatKeepsItsDeadlinesIsAnsweredInFull) {
  QueueModel model{50ms};
  for (int i = 0; i < 360; ++i) model.arrive({});
  for (int i = 1; i <= 2000; ++i) model.arrive(Time{i * 12500us});
  model.run_until(kNever);
  EXPECT_EQ(model.answered, 2360);
}

TEST(WithinQueueTest, AQueueThatRefusesOthersGivesUpOnADoubtfulAskInTimeToBeHeard) {
  WithinQueue near_the_head{.waited = 18s, .left = 2s, .expected_wait = 1s};
  EXPECT_FALSE(near_the_head.is_hopeless(75ms));
  near_the_head.refusing = true;
  EXPECT_TRUE(near_the_head.is_hopeless(75ms));
}

TEST(QueueMeterTest, OneOutageDoesNotSetThePace) {
  QueueMeter meter({});
  for (const auto time : {0ms, 60'000ms, 60'001ms, 60'002ms}) meter.on_served(Time{time});
  EXPECT_EQ(meter.pace(), 1ms);
}

TEST(QueueMeterTest, ItemsThatLeaveInGroupsHaveTheirMeanPace) {
  QueueMeter meter({});
  for (int i = 0; i <= 160; ++i) meter.on_served(Time{i / 16 * 800ms});
  EXPECT_EQ(meter.pace(), 50ms);
}

// The rows of the last of 20 commits, when 5,000 are always ready.
std::int64_t settled_rows(CommitWindow& window, Duration fixed, Duration per_row) {
  std::int64_t rows = 0;
  for (int i = 0; i < 20; ++i) {
    for (rows = 0; rows < 5000 && window.has_room(); ++rows) window.take();
    window.on_sent();
    window.on_ended(rows, fixed + rows * per_row);
  }
  return rows;
}

TEST(CommitWindowTest, ShortensCommitsOnlyWhileThatMakesThemFaster) {
  CommitWindow window;
  EXPECT_LE(settled_rows(window, 0ms, 2ms) * 2ms, 800ms);
  EXPECT_EQ(settled_rows(window, 900ms, 1us), 5000);
  EXPECT_EQ(settled_rows(window, 1ms, 1us), 5000);
  EXPECT_LE(settled_rows(window, 5ms, 50ms) * 50ms, 800ms);
  EXPECT_EQ(settled_rows(window, 380ms, 1us), 5000);
}

TEST(CommitWindowTest, AnErraticDiskKeepsItsThroughput) {
  Random random(3);
  CommitWindow window;
  std::int64_t all = 0;
  for (int i = 0; i < 1000; ++i) {
    std::int64_t rows = 0;
    for (; rows < 128 && window.has_room(); ++rows) window.take();
    window.on_sent();
    window.on_ended(rows, std::chrono::milliseconds(random.between(50, 1200)));
    all += rows;
  }
  EXPECT_GT(all, 128'000 * 8 / 10);
}

TEST(CommitWindowTest, OpensForTurnsThatLeaveTheDatabaseIdle) {
  CommitWindow window;
  (void)settled_rows(window, 0ms, 2ms);
  for (int i = 0; i < 10; ++i) {
    while (window.limits() && window.has_room()) window.take();
    window.review();
  }
  EXPECT_FALSE(window.limits());
}

TEST(ReplyBudgetTest, ExpectsALargeReplyAtOnceAndForgetsItSlowly) {
  ReplyBudget budget;
  budget.on_reply(10);
  EXPECT_EQ(budget.expected(), 0U);
  budget.on_reply(800'000);
  budget.on_reply(10);
  EXPECT_EQ(budget.expected(), 700'000U);
  {
    const ReplyBudget::Reservation held(budget, 1, 5);
    EXPECT_EQ(std::pair(budget.reserved(1), budget.reserved(2)), std::pair(5UL, 0UL));
  }
  EXPECT_EQ(budget.reserved(1), 0U);
}

}  // namespace shardbus::core::scheduler_test
