// A store gives the same events and marks whichever lookups a reader spares it, and so does a copy
// of a journal's end.
#include <gtest/gtest.h>

#include <shardbus/databases.hpp>
#include "base/model/journal.hpp"
#include "base/model/subscription.hpp"
#include "base/random.hpp"
#include "core/journal/event_tail.hpp"
#include "store/caller.hpp"
#include "store/databases.hpp"

namespace shardbus::store::test {
namespace {

using EventSizes = std::map<std::uint64_t, std::size_t>;  // by revision

class Journals : public testing::TestWithParam<std::string> {
 public:
  TemporaryFolder folder;
  std::string url = new_url();
  Caller node{open_url(url)};
  Fence fence = node.own(0);

  [[nodiscard]] std::string new_url() const {
    if (GetParam() == "postgresql") return server("new_database");
    return GetParam() == "sqlite" ? "sqlite:" + folder / "data" : "memory:";
  }
  [[nodiscard]] std::shared_ptr<JournalReader> journals() const {
    auto* const set = dynamic_cast<DatabaseSet*>(node.store.get());
    return std::dynamic_pointer_cast<JournalReader>(set != nullptr ? set->database(0) : node.store);
  }
  [[nodiscard]] Store::Timed<Outcome> commit(std::shared_ptr<const Commit> commit,
                                             TimeWanted wanted = TimeWanted::if_cheap) const {
    Pending<Store::Timed<Outcome>> pending;
    journals()->commit_with_time(std::move(commit), wanted, pending.done());
    return pending.get();
  }
  [[nodiscard]] std::vector<JournalSlice> read(const std::vector<JournalRange>& ranges) const {
    Pending<std::vector<JournalSlice>> pending;
    journals()->read_journals(ranges, pending.done());
    return pending.get();
  }
  [[nodiscard]] std::vector<BacklogRow> read(const BacklogQuery& query) const {
    Pending<std::vector<BacklogRow>> pending;
    dynamic_cast<BacklogReader&>(*node.store).read_backlog(query, pending.done());
    return pending.get();
  }
};
INSTANTIATE_TEST_SUITE_P(Stores, Journals, testing::Values("memory", "sqlite", "postgresql"));

void expect_slice(const EventSizes& stored, const JournalRange& range, const JournalSlice& slice) {
  SCOPED_TRACE(testing::Message() << range.limit << " of " << range.lowest << " to "
                                  << range.highest);
  auto next = stored.lower_bound(range.lowest);
  std::size_t count = 0, bytes = 0;
  const auto is_wanted = [&] {
    return next != stored.end() && next->first <= range.highest && range.takes_more(count, bytes);
  };
  for (const Event& event : slice.events) {
    ASSERT_TRUE(is_wanted());
    EXPECT_EQ(EventSizes::value_type(event.revision, event.data.size()), *next++);
    bytes += event.data.size();
    ++count;
  }
  EXPECT_FALSE(is_wanted());
  EXPECT_TRUE(slice.fault.ok());
  if (!range.needs_entity(slice.events)) return;
  EXPECT_EQ(slice.revision, stored.rbegin()->first);
  EXPECT_TRUE(slice.has_state);
}

TEST_P(Journals, EveryRangeOfAHistoryWithHolesAndLargeEvents) {
  constexpr std::size_t kHalf = JournalRange::kBytes / 2;
  const EventSizes stored{{3, 1},     {4, 2},     {5, 3},      {7, 4},
                          {8, kHalf}, {9, kHalf}, {10, kHalf}, {11, 5}};
  EntityWrite write{"a", 0, 11, state_at(2, "state")};
  for (const auto& [revision, size] : stored)
    write.events.push_back({revision, 1, std::string(size, 'x')});
  ASSERT_EQ(node.write(fence, write), Outcome::committed);
  for (std::uint64_t lowest = 0; lowest <= 12; ++lowest) {
    std::vector<JournalRange> ranges;
    for (std::uint64_t highest = 0; highest <= 12; ++highest) {
      for (const std::uint32_t limit : {1U, 2U, 4U, 33U}) {
        for (const bool suffice : {false, true})
          ranges.push_back({{node.type, "a"}, lowest, highest, limit, false, suffice});
      }
    }
    const std::vector<JournalSlice> slices = read(ranges);
    for (std::size_t i = 0; i < ranges.size(); ++i) expect_slice(stored, ranges[i], slices.at(i));
    expect_slice(stored, ranges.back(), read(std::vector{ranges.back()}).at(0));
  }
}

TEST_P(Journals, ARangeGivesTheAnchorOfItsOwnEntityIfItAsks) {
  for (const std::string id : {"a", "b", "c"}) {
    EntityWrite write{id, 0, 2, state_at(2, "state")};
    write.reminders.push_back({"other", 5, 0, "tick", "not this"});
    if (id != "b")
      write.reminders.push_back({std::string(kAnchorName), kPositionRowsFrom + 2, 0, "m", id});
    ASSERT_EQ(node.write(fence, write), Outcome::committed);
  }
  std::vector<JournalRange> ranges{{{node.type, "a"}, 2, 9, 5}};
  for (const char* const id : {"c", "b", "a", "unknown"})
    ranges.push_back({.entity = {node.type, id}, .highest = 9, .limit = 5, .with_anchor = true});
  std::vector<std::string> anchors;
  for (const JournalSlice& slice : read(ranges)) anchors.push_back(slice.anchor);
  EXPECT_EQ(anchors, (std::vector<std::string>{"", "c", "", "a", ""}));
}

// Enough for PostgreSQL to report the time of their commit.
EntityWrite many_events(std::string id, std::uint64_t after) {
  EntityWrite write{std::move(id), after, after};
  while (write.events.size() < 32) write.events.push_back({++write.revision, 1, "event"});
  return write;
}

TEST_P(Journals, ACommitAndItsRepeatReportTheTimeOfAllTheirEvents) {
  const auto first = node.next(
      {{fence, {many_events("a", 0), many_events("b", 0)}}, {node.own(1), {many_events("c", 0)}}});
  const Store::Timed<Outcome> done = commit(first);
  ASSERT_EQ(done.results, Outcomes(2, Outcome::committed));
  for (const char* id : {"a", "b", "c"}) {
    for (const Event& event : node.events(id)) EXPECT_EQ(event.time_ms, done.now_ms);
  }
  eventually([&] { return node.start_acquire({}).get().now_ms > done.now_ms; });
  // As a node does while shards move to this database.
  if (GetParam() == "postgresql") Psql{url}("UPDATE shardbus.writers SET time_ms = time_ms + 1");
  EXPECT_EQ(commit(first).now_ms, done.now_ms);
  EXPECT_GT(commit(node.next({{fence, {many_events("a", 32)}}})).now_ms, done.now_ms);
  EXPECT_EQ(commit(first).now_ms, 0);
}

TEST_P(Journals, ASmallCommitReportsItsTimeOnDemand) {
  EntityWrite write{"a", 0, 1};
  write.events.push_back({1, 1, "event"});
  const Store::Timed<Outcome> done = commit(node.next({{fence, {write}}}), TimeWanted::always);
  EXPECT_EQ(done.now_ms, node.events("a").at(0).time_ms);
}

EntityWrite random_write(Random& random, std::uint64_t after) {
  EntityWrite write{"a", after, after};
  for (std::uint64_t left = random.below(5); left > 0; --left) {
    const std::size_t size = random.chance(0.1) ? JournalRange::kBytes / 2 : random.below(30);
    write.events.push_back({++write.revision, 1, std::string(size, 'x')});
    if (random.chance(0.05)) write.state = State{++write.revision};  // an erase
  }
  if (random.chance(0.2)) write.remove_events_to = random.below(write.revision + 1);
  std::erase_if(write.events, [&](auto& one) { return one.revision <= write.remove_events_to; });
  return write;
}

auto contents_of(const JournalSlice& slice) {
  std::vector<std::tuple<std::uint64_t, std::uint32_t, std::size_t, std::uint64_t, std::int64_t>>
      events;
  events.reserve(slice.events.size());
  for (const Event& one : slice.events)
    events.emplace_back(one.revision, one.version, one.data.size(), one.epoch, one.time_ms);
  return std::pair(slice.revision, events);
}

TEST_P(Journals, WhateverATailAnswersIsWhatTheStoreHas) {
  Random random(7);
  core::EventTail tail;
  std::uint64_t revision = 0;
  int answered = 0;
  for (std::uint64_t round = 0; round < 100; ++round) {
    const EntityWrite write = random_write(random, revision);
    const auto done = commit(node.next({{fence, {write, many_events("other", round * 32)}}}));
    ASSERT_EQ(done.results, Outcomes{Outcome::committed});
    tail.apply(write, fence.epoch, done.now_ms);
    revision = write.revision;
    if (random.chance(0.2)) tail.drop_to(random.below(revision + 1));
    std::vector<JournalRange> ranges;
    for (int i = 0; i < 20; ++i) {
      const std::uint64_t lowest = revision + 1 - random.below(std::min(revision + 2, 12UL));
      ranges.push_back({{node.type, "a"},
                        lowest,
                        lowest + random.below(12) - std::min(lowest, 1UL),
                        static_cast<std::uint32_t>(random.between(1, 12)),
                        random.chance(0.1)});
    }
    const std::vector<JournalSlice> stored = read(ranges);
    for (std::size_t i = 0; i < ranges.size(); ++i) {
      const std::optional<JournalSlice> recent = tail.read(ranges[i]);
      if (!recent) continue;
      ASSERT_EQ(contents_of(*recent), contents_of(stored.at(i))) << "round " << round;
      ++answered;
    }
  }
  EXPECT_GT(answered, 500);
}

TEST_P(Journals, ABacklogHasRevisionsOnlyOnRequest) {
  EntityWrite write = append("a", 1, "event");
  write.reminders.push_back({.name = "mark", .due_ms = kPositionRowsFrom, .payload = "p"});
  ASSERT_EQ(node.write(fence, write), Outcome::committed);
  BacklogQuery query{node.type, kPositionRowsFrom, "", kPositionRowsFrom};
  EXPECT_EQ(read(query), (std::vector<BacklogRow>{{kPositionRowsFrom, "a", "", "p", 1}}));
  query.with_revisions = false;
  EXPECT_EQ(read(query), (std::vector<BacklogRow>{{kPositionRowsFrom, "a", "", "p", 0}}));
}

TEST_P(Journals, PagesByNameContinueWithinAnEntity) {
  std::vector<BacklogRow> expected, found;
  for (const char* const id : {"a", "b"}) {
    EntityWrite write = append(id, 1, "event");
    write.reminders.push_back({.name = "mark", .due_ms = kPositionRowsFrom + 1, .payload = "p"});
    expected.push_back({kPositionRowsFrom, id, "mark", ""});
    for (const char* const name : {"x", "y", "\xff"}) {
      write.reminders.push_back({.name = name, .due_ms = kPositionRowsFrom, .payload = "p"});
      expected.push_back({kPositionRowsFrom, id, name, "p"});
    }
    ASSERT_EQ(node.write(fence, write), Outcome::committed);
  }
  BacklogQuery query{.type = node.type, .from_due = kPositionRowsFrom, .limit = 2, .from_name = ""};
  for (bool more = true; more;) {
    const std::vector<BacklogRow> page = read(query);
    found.insert(found.end(), page.begin(), page.end());
    more = query.continue_after(page);
  }
  EXPECT_EQ(found, expected);
}

}  // namespace
}  // namespace shardbus::store::test
