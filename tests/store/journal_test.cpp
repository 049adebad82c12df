// A store gives the same events and marks whichever lookups a reader spares it.
#include <gtest/gtest.h>

#include <shardbus/databases.hpp>
#include "base/model/journal.hpp"
#include "base/model/subscription.hpp"
#include "store/caller.hpp"
#include "store/databases.hpp"

namespace shardbus::store::test {
namespace {

using EventSizes = std::map<std::uint64_t, std::size_t>;  // by revision

class Journals : public testing::TestWithParam<std::string> {
 public:
  TemporaryFolder folder;
  Caller node{
      open_url(GetParam() == "sqlite" ? "sqlite:" + folder / "data" : server("new_database"))};
  Fence fence = node.own(0);

  [[nodiscard]] std::vector<JournalSlice> read(const std::vector<JournalRange>& ranges) const {
    Pending<std::vector<JournalSlice>> pending;
    auto* const set = dynamic_cast<DatabaseSet*>(node.store.get());
    const std::shared_ptr<Store> database = set != nullptr ? set->database(0) : node.store;
    dynamic_cast<JournalReader&>(*database).read_journals(ranges, pending.done());
    return pending.get();
  }
  [[nodiscard]] std::vector<BacklogRow> read(const BacklogQuery& query) const {
    Pending<std::vector<BacklogRow>> pending;
    dynamic_cast<BacklogReader&>(*node.store).read_backlog(query, pending.done());
    return pending.get();
  }
};
INSTANTIATE_TEST_SUITE_P(Stores, Journals, testing::Values("sqlite", "postgresql"));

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

TEST_P(Journals, ABacklogHasRevisionsOnlyOnRequest) {
  EntityWrite write = append("a", 1, "event");
  write.reminders.push_back({.name = "mark", .due_ms = kPositionRowsFrom, .payload = "p"});
  ASSERT_EQ(node.write(fence, write), Outcome::committed);
  BacklogQuery query{node.type, kPositionRowsFrom, "", kPositionRowsFrom};
  EXPECT_EQ(read(query), (std::vector<BacklogRow>{{kPositionRowsFrom, "a", "p", 1}}));
  query.with_revisions = false;
  EXPECT_EQ(read(query), (std::vector<BacklogRow>{{kPositionRowsFrom, "a", "p", 0}}));
}

}  // namespace
}  // namespace shardbus::store::test
