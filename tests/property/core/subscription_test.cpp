// One source and one receiver, whose databases may lose commits, alone or together. Deliveries
// are lost, repeated and reordered, and the source trims, erases and forgets what it knew.
#include <gtest/gtest.h>

#include "base/random.hpp"
#include "core/subscription/delivery_plan.hpp"
#include "core/subscription/timeline_fence.hpp"
#include "core/subscription/unlisted.hpp"

namespace shardbus::subscription {
namespace {

enum class BrokenRule : std::uint8_t {
  none,
  uncommitted_sent,
  cursor_unchecked,
  timeline_unchecked,
  history_uncompared,
  mark_removed_early,
  trim_unspared,
  no_sweep
};

class DeliveryModel {
 public:
  DeliveryModel(std::uint64_t seed, BrokenRule broken) : random_(seed), broken_(broken) {}

  // Whether the receiver ends with the source's history, and was told of a loss only for a reason.
  bool holds() {
    for (int step = 0; step < 200; ++step) act();
    drain();
    copies_ = {source_, receiver_};
    append(false);
    drain();
    if (rolls_back_) roll_back();  // with no mark, and no later event to bring one
    drain();
    return !source_.mark && receiver_.seen == source_.history && (rolled_back_ || !was_reset_);
  }

 private:
  struct Sent {
    Cursor from, to;
    std::int64_t event = 0;
    std::string_view notice;
    std::uint64_t timeline = 0;
  };
  struct StoredSource {
    std::vector<std::int64_t> history;  // the time of each revision; 0 for an erase
    std::uint64_t trimmed = 0;
    std::optional<Mark> mark;
  };
  struct StoredReceiver {
    std::vector<std::int64_t> seen;
    Cursor cursor;
  };

  void act() {
    const std::uint64_t choice = random_.below(100);
    if (choice < 30) return append(choice < 4 && !source_.history.empty());
    if (choice < 33) return lose_commit();
    if (choice < 70) return send(false);
    if (choice < 85 && !delayed_.empty())
      return (void)receive(delayed_[random_.below(delayed_.size())]);
    if (choice < 92 || !rolls_back_) return progress_.reset();
    if (choice < 97) return (void)(copies_ = {source_, receiver_});
    roll_back();
  }

  void drain() {
    for (int step = 0; step < 2000 && source_.mark; ++step) send(true);
  }

  void roll_back() {
    if (shares_database_) return fail_over();
    random_.chance(0.5) ? (void)(source_ = copies_.first) : (void)(receiver_ = copies_.second);
    rolled_back_ = true;
    delayed_.clear();  // they expire
    progress_.reset();
    if (broken_ != BrokenRule::no_sweep) source_.mark = Mark{.intact = source_.history.size()};
  }

  void lose_commit() {
    const StoredSource committed = source_;
    append(false);
    if (broken_ == BrokenRule::uncommitted_sent) send(false);
    source_ = committed;
    progress_.reset();
  }

  // Both go back together, so neither a sweep nor a reset is needed, and old deliveries may arrive.
  void fail_over() {
    std::tie(source_, receiver_) = copies_;
    progress_.reset();
    ++timeline_;
  }

  void append(bool erases) {
    const std::uint64_t revision = source_.history.size();
    if (!source_.mark) source_.mark = Mark{.acknowledged = revision, .intact = revision};
    source_.history.push_back(erases ? 0 : ++clock_);
    if (erases) source_.mark->erased = revision + 1;
    if (rolls_back_ || random_.chance(0.7)) return;
    const std::uint64_t allowed = broken_ == BrokenRule::trim_unspared
                                      ? revision + 1
                                      : source_.mark->trim_limit(revision + 1, 0);
    source_.mark->note_trim(revision + 1, allowed);
    source_.trimmed = std::max(source_.trimmed, allowed);
  }

  [[nodiscard]] JournalSlice read(const JournalRange& range) const {
    JournalSlice slice;
    const std::uint64_t lowest = std::max(range.lowest, source_.trimmed + 1);
    for (auto step = lowest; step <= range.highest; ++step) {
      const std::uint64_t at = range.backwards ? range.highest - (step - lowest) : step;
      const std::int64_t time = source_.history[at - 1];
      if (time == 0 || slice.events.size() == range.limit) continue;
      slice.events.push_back(
          {at, 1, std::to_string(time), 1, broken_ == BrokenRule::history_uncompared ? 1 : time});
    }
    return slice;
  }

  void send(bool reliably) {
    if (!source_.mark) return;
    if (!progress_) progress_ = Progress::presumed(subscription_, *source_.mark);
    progress_->limit = static_cast<std::uint32_t>(random_.between(1, 4));
    const std::uint64_t committed = source_.history.size();
    const Plan plan = plan_delivery({subscription_, *source_.mark, committed}, *progress_,
                                    read(next_range(*progress_, committed)));
    if (plan.kind == Plan::Kind::read) return;
    if (plan.kind == Plan::Kind::probe) return progress_->confirm(receiver_.cursor);
    if (plan.kind == Plan::Kind::rest) return rest();
    // A round is sent whole, so the deliveries after a refused one arrive too.
    bool refused = false;
    for (std::size_t i = 0; i < std::max<std::size_t>(plan.events.size(), 1); ++i) {
      delayed_.push_back({i == 0 ? progress_->cursor : plan.after(i), plan.after(i + 1),
                          plan.events.empty() ? 0 : std::stoll(plan.events[i].data), plan.notice,
                          timeline_});
      if (!reliably && random_.chance(0.3)) return;
      const bool applied = receive(delayed_.back());
      if (refused) continue;
      progress_->confirm(receiver_.cursor);
      refused = !applied;
      if (applied) source_.mark->acknowledged = receiver_.cursor.at.revision;
    }
    if (!refused && broken_ == BrokenRule::mark_removed_early) rest();
  }

  void rest() {
    source_.mark.reset();
    progress_.reset();
  }

  bool receive(const Sent& sent) {
    if (sent.timeline != timeline_ && broken_ != BrokenRule::timeline_unchecked) return false;
    if (!receiver_.cursor.matches(sent.from) && broken_ != BrokenRule::cursor_unchecked)
      return false;
    was_reset_ |= sent.notice == "changed" || sent.notice == "expired";
    // Erases before the first event have no notice.
    if (!receiver_.cursor.has_begun() && sent.event != 0)
      receiver_.seen.resize(sent.to.at.revision - 1);
    sent.event != 0 ? receiver_.seen.push_back(sent.event)
                    : receiver_.seen.resize(sent.to.at.revision);
    receiver_.cursor = sent.to;
    return true;
  }

  Random random_;
  const BrokenRule broken_;
  const bool rolls_back_ = random_.chance(0.5);  // otherwise it trims
  const bool shares_database_ = random_.chance(0.3);
  const Subscription subscription_{
      .spec = {.after = SubscriptionSpec::After::oldest, .on_notice = "note"}};
  StoredSource source_;
  StoredReceiver receiver_;
  std::pair<StoredSource, StoredReceiver> copies_{source_, receiver_};
  std::optional<Progress> progress_;
  std::vector<Sent> delayed_;
  std::int64_t clock_ = 0;
  std::uint64_t timeline_ = 1;
  bool rolled_back_ = false, was_reset_ = false;
};

TEST(SubscriptionModel, TheReceiverEndsWithTheHistoryOfItsSource) {
  for (std::uint64_t seed = 1; seed <= 20'000; ++seed)
    ASSERT_TRUE(DeliveryModel(seed, BrokenRule::none).holds()) << "seed " << seed;
}

TEST(SubscriptionModel, EachBrokenRuleIsNoticed) {
  using enum BrokenRule;
  for (const BrokenRule rule : {uncommitted_sent, cursor_unchecked, timeline_unchecked,
                                history_uncompared, mark_removed_early, trim_unspared, no_sweep}) {
    int failures = 0;
    for (std::uint64_t seed = 1; seed <= 1000; ++seed)
      failures += DeliveryModel(seed, rule).holds() ? 0 : 1;
    EXPECT_GT(failures, 0) << "rule " << static_cast<int>(rule);
  }
}

TEST(SubscriptionMark, SparesEventsOnlyWithinItsLimits) {
  Mark mark{.since_ms = 1000, .acknowledged = 5, .intact = 5};
  const std::int64_t last_ms = 1000 + Mark::kSparedFor.count();
  EXPECT_EQ(mark.trim_limit(50, last_ms), 4);
  EXPECT_EQ(mark.trim_limit(Mark::kSparedMax + 20, last_ms), 20);
  EXPECT_EQ(mark.trim_limit(50, last_ms + 1), 50);
  mark.note_trim(50, 50);
  Progress progress{{{.revision = 5}}, true};
  const Plan plan = plan_delivery({Subscription{}, mark, 50}, progress, {});
  EXPECT_EQ(plan.kind, Plan::Kind::park);
  EXPECT_EQ(plan.error.code(), Errc::history_expired);
}

TEST(SubscriptionMark, AHoleIsAnEraseOnlyIfTheMarkKnowsOfOne) {
  const auto notice = [](std::uint64_t erased) {
    Progress progress{{{.revision = 5}}, true};
    const Mark mark{.acknowledged = 5, .intact = 5, .erased = erased};
    return plan_delivery({Subscription{}, mark, 8}, progress, {}).notice;
  };
  EXPECT_EQ(notice(8), "erased");
  EXPECT_EQ(notice(0), "expired");
}

TEST(SubscriptionMark, ALaterEraseDoesNotExplainAHoleFromBeforeTheMark) {
  const Mark mark{.intact = 3, .trimmed = true, .erased = 5};
  const store::Event own{2, 1, "e", 1, 20}, next{4, 1, "e", 1, 40};
  Progress progress{{wire::EventPosition::of(own)}, true};
  const auto plan = [&](std::vector<store::Event> events) {
    return plan_delivery({Subscription{}, mark, 5}, progress, {5, false, std::move(events)});
  };
  ASSERT_EQ(plan({own, next}).kind, Plan::Kind::read);
  ASSERT_EQ(next_range(progress, 5).lowest, 3);
  ASSERT_EQ(plan({next}).kind, Plan::Kind::read);
  ASSERT_EQ(plan({own}).kind, Plan::Kind::read);  // the history is still the receiver's
  EXPECT_EQ(plan({next}).notice, "expired");
}

TEST(SubscriptionMark, ALossDoesNotHideAKnownErase) {
  const auto jump_from = [](std::uint64_t reached, const char* on_notice) {
    const Subscription subscription{.spec = {.on_notice = on_notice}};
    const Mark mark{.intact = 6, .trimmed = true, .erased = 7, .prior_erase = 4};
    Progress progress{{{.revision = reached}}, true};
    const Plan plan = plan_delivery({subscription, mark, 7}, progress, {});
    return std::string(plan.notice) + " " + std::to_string(plan.to.at.revision);
  };
  EXPECT_EQ(jump_from(1, "note"), "expired 3");
  EXPECT_EQ(jump_from(3, "note"), "erased 4");
  EXPECT_EQ(jump_from(4, "note"), "expired 6");
  EXPECT_EQ(jump_from(6, "note"), "erased 7");
  EXPECT_EQ(jump_from(1, ""), "expired 7");
}

TEST(SubscriptionMark, ASnapshotThatItHasMissedMayHaveTrimmed) {
  Progress progress{{{.revision = 3}}, true};
  const Mark mark{.intact = 8};
  EXPECT_EQ(plan_delivery({Subscription{}, mark, 8}, progress, {8, true}).notice, "expired");
}

TEST(SubscriptionOrigin, TellsALossFromWhatWasNeverWanted) {
  const auto plan_for = [](std::optional<std::uint64_t> began) {
    const Subscription subscription{.spec = {.after = SubscriptionSpec::After::oldest}};
    const Origin origin{"", began.value_or(0), subscription.spec.after};
    const Mark mark{.intact = 6, .trimmed = true};
    Progress progress{.confirmed = true};
    return plan_delivery({subscription, mark, 6, began ? &origin : nullptr}, progress,
                         {6, true, {{6, 1, "e"}}});
  };
  const Plan first = plan_for(std::nullopt);
  EXPECT_EQ(first.origin.value().revision, 5);
  EXPECT_TRUE(first.needs_lease_check);
  EXPECT_EQ(plan_for(5).kind, Plan::Kind::events);
  EXPECT_EQ(plan_for(2).error.code(), Errc::history_expired);
  EXPECT_EQ(plan_for(2).revision, 3);
}

TEST(SubscriptionOrigin, AProvisionalOneShowsWhatWasRemovedWithoutAMark) {
  using enum SubscriptionSpec::After;
  const auto plan_for = [](const Origin& origin, const Mark& mark) {
    const Subscription subscription{.spec = {.after = oldest, .on_notice = "note"}};
    Progress progress{.confirmed = true};
    return plan_delivery({subscription, mark, 6, &origin}, progress, {6, false, {{6, 1, "e"}}});
  };
  const Mark trimmed{.intact = 6, .trimmed = true};
  EXPECT_EQ(plan_for({"", 2, oldest, true}, trimmed).notice, "expired");
  EXPECT_EQ(plan_for({"", 2, oldest, true}, trimmed).revision, 3);
  const Origin final_origin{"", 5, oldest};
  EXPECT_EQ(plan_for({"", 5, oldest, true}, trimmed).origin, final_origin);
  EXPECT_EQ(plan_for({"", 2, now, true}, trimmed).origin, final_origin);
  const Mark erased{.intact = 5, .erased = 5};
  EXPECT_EQ(plan_for({"", 2, oldest, true}, erased).notice, "erased");
}

TEST(SubscriptionOrigin, AProvisionalOneMovesPastAnEraseThatNeedsNoNotice) {
  const Subscription subscription{.spec = {.after = SubscriptionSpec::After::oldest}};
  const Origin origin{"", 3, subscription.spec.after, true};
  const Mark mark{.intact = 3, .trimmed = true, .erased = 4};
  Progress progress{.confirmed = true};
  const Plan plan = plan_delivery({subscription, mark, 4, &origin}, progress, {});
  EXPECT_EQ(plan.kind, Plan::Kind::rest);
  EXPECT_EQ(plan.origin, (Origin{"", 4, subscription.spec.after, true}));
}

TEST(SubscriptionMark, AReplayWithoutNoticesPassesOnlyOverEventsThatTheReceiverHas) {
  const auto plan_for = [](std::uint64_t trimmed_to) {
    Progress progress{Cursor{{.revision = 7}}.moved_to({.revision = 2}), true};
    const Mark mark{.intact = trimmed_to, .trimmed = true};
    return plan_delivery({Subscription{}, mark, 9}, progress,
                         {9, true, {{trimmed_to + 1, 1, "e"}}});
  };
  EXPECT_EQ(plan_for(7).kind, Plan::Kind::jump);
  EXPECT_EQ(plan_for(8).error.code(), Errc::history_expired);
}

TEST(SubscriptionFence, RefusesAHigherTimelineThatARestoreHasReplaced) {
  TimelineFence fence;
  fence.raise(1, 9);
  EXPECT_TRUE(fence.refuses(1, 5));
  fence.reset(1, 5);
  fence.raise(1, 9);  // by an outdated sweep
  EXPECT_FALSE(fence.refuses(1, 5));
  EXPECT_TRUE(fence.refuses(1, 9));
  fence.reset(1, 9);
  EXPECT_FALSE(fence.refuses(1, 9));
}

TEST(SubscriptionRegistry, AConfirmationIsStoredAndEndsWithTheSubscription) {
  const auto reread = [](const Registry& any) { return Registry::decode(any.encode()).value(); };
  Registry registry;
  ASSERT_TRUE(registry.declare("copy", "room", {.method = "record"}, 5));
  EXPECT_FALSE(reread(registry).all().at(0).confirmed);
  registry.find_live("copy", "room")->confirmed = true;
  ASSERT_TRUE(registry.declare("copy", "room", {.method = "keep", .buckets = 2}, 6));
  EXPECT_TRUE(reread(registry).all().at(0).confirmed);
  registry.find_live("copy", "room")->removed = true;
  ASSERT_TRUE(registry.declare("copy", "room", {.method = "keep", .buckets = 2}, 7));
  EXPECT_FALSE(reread(registry).all().at(0).confirmed);
}

TEST(SubscriptionUnlisted, TellsARemovalFromALostDeployment) {
  Registry removed;
  ASSERT_TRUE(removed.declare("copy", "room", {}, 5));
  removed.find_live("copy", "room")->end_sweep();
  const Registry first = removed;
  removed.find_live("copy", "room")->removed = true;
  Registry second = removed;
  ASSERT_TRUE(second.declare("copy", "room", {}, 6));
  Unlisted unlisted;
  unlisted.on_read(first, removed);
  EXPECT_FALSE(unlisted.has("copy", "room"));
  unlisted.on_read(second, removed);
  ASSERT_TRUE(unlisted.has("copy", "room"));
  EXPECT_FALSE(unlisted.all().at(0).has_origins);
  Registry empty;
  for (Registry* const stored : {&removed, &empty}) {
    unlisted.declare_lost(*stored);
    ASSERT_NE(stored->find_live("copy", "room"), nullptr);
    EXPECT_GT(stored->all().at(0).sweeps, second.all().at(0).sweeps);
  }
}

TEST(SubscriptionRegistry, OnlyAnEpochThatWasLeftOutCallsForASweep) {
  Subscription one;
  for (const std::uint64_t epoch : {7U, 7U, 8U, 7U, 9U}) one.note_epoch(epoch);
  EXPECT_FALSE(one.is_sweeping());
  one.note_epoch(11);
  EXPECT_TRUE(one.is_sweeping());
}

}  // namespace
}  // namespace shardbus::subscription
