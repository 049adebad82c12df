// A receiver without notices, which keeps its events through replays, and a source whose database
// is restored to any of its backups. An operator repairs the receiver only when it is parked.
#include <gtest/gtest.h>

#include <set>

#include "base/random.hpp"
#include "core/subscription/delivery_plan.hpp"

namespace shardbus::subscription {
namespace {

class ReplayModel {
 public:
  ReplayModel(std::uint64_t seed, bool keeps_high_water)
      : random_(seed), keeps_high_water_(keeps_high_water) {}

  // Whether the receiver ends with exactly the source's events, and each parking had a reason.
  bool holds() {
    for (int step = 0; step < 150; ++step) act();
    for (int step = 0; step < 2000 && !rests_; ++step) send();
    const std::set<std::int64_t> events(history_.begin(), history_.end());
    return rests_ && applied_ == events && !was_misled_;
  }

 private:
  void act() {
    const std::uint64_t choice = random_.below(100);
    if (choice < 20) return append();
    if (choice < 82) return send();
    if (choice < 86) return progress_.reset();
    if (choice < 91) return backups_.push_back(history_.size());
    choice < 96 ? (void)++subscription_.generation : restore();
    sweep();
  }

  void append() {
    history_.push_back(++clock_);
    rests_ = false;
  }

  void restore() {
    backups_.resize(random_.between(1, backups_.size()));
    history_.resize(backups_.back());
    mark_.failure.reset();
  }

  void sweep() {
    mark_.acknowledged = 0;
    progress_.reset();
    rests_ = false;
  }

  [[nodiscard]] JournalSlice read(const JournalRange& range) const {
    JournalSlice slice;
    const std::uint64_t lowest = std::max<std::uint64_t>(range.lowest, 1);
    for (auto step = lowest; step <= range.highest && slice.events.size() < range.limit; ++step) {
      const std::uint64_t at = range.backwards ? range.highest - (step - lowest) : step;
      slice.events.push_back({at, 1, "e", 1, history_.at(at - 1)});
    }
    return slice;
  }

  void send() {
    if (!progress_) progress_ = Progress::presumed(subscription_, mark_);
    progress_->limit = static_cast<std::uint32_t>(random_.between(1, 3));
    const std::uint64_t committed = history_.size();
    JournalRange range = next_range(*progress_, committed);
    range.highest = std::min(range.highest, committed);
    const Plan plan = plan_delivery({subscription_, mark_, committed}, *progress_, read(range));
    rests_ = plan.kind == Plan::Kind::rest;
    if (rests_ || plan.kind == Plan::Kind::read) return;
    if (plan.kind == Plan::Kind::park) return repair(plan);
    if (plan.kind != Plan::Kind::probe && cursor_.matches(progress_->cursor)) apply(plan);
    progress_->confirm(cursor_);
  }

  void apply(const Plan& plan) {
    for (const store::Event& event : plan.events) {
      was_misled_ |= has_lost_events();
      applied_.insert(event.time_ms);
    }
    cursor_ = Cursor::decode(plan.after(plan.events.size()).encode()).value();
    if (!keeps_high_water_) cursor_.high_water = {};
    mark_.acknowledged = cursor_.at.revision;
    mark_.failure.reset();
  }

  [[nodiscard]] bool is_lost(std::int64_t event) const {
    return !std::ranges::binary_search(history_, event);
  }
  [[nodiscard]] bool has_lost_events() const {
    return std::ranges::any_of(applied_, [this](std::int64_t one) { return is_lost(one); });
  }

  // The repair takes effect with the skip, because another restore may come first.
  void repair(const Plan& plan) {
    was_misled_ |= plan.notice != "changed" || !has_lost_events();
    mark_.failure = Failure{.revision = plan.revision, .notice = "changed", .skips = true};
    for (int step = 0; step < 100 && mark_.failure && !was_misled_; ++step) send();
    std::erase_if(applied_, [this](std::int64_t one) { return is_lost(one); });
  }

  Random random_;
  const bool keeps_high_water_;
  Subscription subscription_;
  std::vector<std::int64_t> history_;  // the time of each revision
  std::vector<std::size_t> backups_{0};
  Mark mark_;
  std::optional<Progress> progress_;
  Cursor cursor_;
  std::set<std::int64_t> applied_;
  std::int64_t clock_ = 0;
  bool rests_ = false, was_misled_ = false;
};

int failing_replay_seeds(bool keeps_high_water) {
  int failures = 0;
  for (std::uint64_t seed = 1; seed <= 5000; ++seed)
    failures += ReplayModel(seed, keeps_high_water).holds() ? 0 : 1;
  return failures;
}

TEST(SubscriptionReplay, HidesNoRestore) {
  EXPECT_EQ(failing_replay_seeds(true), 0);
}

TEST(SubscriptionReplay, NeedsTheHighWaterMark) {
  EXPECT_GT(failing_replay_seeds(false), 0);
}

TEST(SubscriptionReplay, ASkipLeavesAPlaceThatAnotherHistoryHasTaken) {
  using enum wire::EventPosition::Kind;
  const Mark mark{.failure = Failure{.revision = 3, .notice = "changed", .skips = true}};
  const wire::EventPosition older{cursor, 4, 1, 40};
  Progress progress{Cursor{{cursor, 5, 2, 90}}.moved_to({cursor, 2, 2, 60}), true};
  progress.search = {.highest = 4, .done = true, .found = older};
  const JournalSlice slice{4, false, {{2, 1, "e", 1, 20}}};
  EXPECT_EQ(plan_delivery({Subscription{}, mark, 4}, progress, slice).to, (Cursor{older, 0, 1}));
}

}  // namespace
}  // namespace shardbus::subscription
