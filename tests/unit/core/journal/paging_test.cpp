#include "core/journal/paging.hpp"

#include <gtest/gtest.h>

#include "core/journal/anchor.hpp"

namespace shardbus::core {
namespace {

constexpr wire::EntityTag kEntity{7};

// An entity that has kept its events from 3 on. It has committed 6, and the store also shows 7.
std::string events_read(const char* position, bool backwards, std::uint64_t first_kept = 3,
                        const std::string& anchor = {}) {
  const wire::EventsRequest request{wire::EventPosition::parse(position, kEntity).value(), 3,
                                    backwards};
  const JournalRange range = range_for(request, 6);
  JournalSlice slice{7, true};
  if (range.with_anchor) slice.anchor = anchor;
  for (std::uint64_t step = 0; step <= 7 && slice.events.size() < range.limit; ++step) {
    const std::uint64_t at = range.backwards ? 7 - step : step;
    if (at >= std::max(first_kept, range.lowest) && at <= range.highest)
      slice.events.push_back({at, 1, "e", 2, 99});
  }
  const Result<wire::EventsPage> page = page_for(request, 6, slice);
  if (!page) return std::string(error_info(page.error().code()).name);
  std::string text;
  for (const store::Event& event : page->events) text += std::to_string(event.revision);
  return text + " to " + page->next.text(kEntity);
}

TEST(EventPages, ContinueEachPositionOrSayWhyNot) {
  const std::vector<std::array<const char*, 3>> forwards_and_backwards{
      {"0", "history_expired", " to 0"},
      {"2", "345 to 5-2-99-7", "history_expired"},
      {"5", "6 to 6-2-99-7", "43 to 3-2-99-7"},
      {"6", " to 6", "543 to 3-2-99-7"},
      {"7", "history_changed", "654 to 4-2-99-7"},
      {"8", "history_changed", "history_changed"},
      {"oldest", "345 to 5-2-99-7", " to 0"},
      {"now", " to 6-2-99-7", "654 to 4-2-99-7"},
      {"2-2-99-7", "history_expired", "history_expired"},
      {"3-2-99-7", "456 to 6-2-99-7", "history_expired"},
      {"6-2-99-7", " to 6-2-99-7", "543 to 3-2-99-7"},
      {"7-2-99-7", "history_changed", "history_changed"},
      {"4-1-99-7", "history_changed", "history_changed"},
      {"4-2-98-7", "history_changed", "history_changed"}};
  for (const auto& [position, forwards, backwards] : forwards_and_backwards) {
    EXPECT_EQ(events_read(position, false), forwards) << position;
    EXPECT_EQ(events_read(position, true), backwards) << position;
  }
}

TEST(EventPages, AHistoryThatIsTrimmedWholeIsNotAnEmptyOne) {
  EXPECT_EQ(events_read("now", true, 8), "history_expired");
  EXPECT_EQ(events_read("6", false, 8), " to 6");
  for (const char* const position : {"now", "oldest"})
    EXPECT_EQ(events_read(position, false, 8), " to 6-0-0-7") << position;
}

TEST(EventPages, TheCursorOfAMissingEventFitsOnlyWithItsAnchor) {
  const auto read = [](const char* position, const Anchor& stored, bool backwards = false) {
    return events_read(position, backwards, 3, stored.row().payload);
  };
  EXPECT_EQ(read("2-0-50-7", {2, 50}), "345 to 5-2-99-7");
  EXPECT_EQ(read("2-0-50-7", {2, 50}, true), "history_expired");
  EXPECT_EQ(read("1-0-50-7", {1, 50}), "history_expired");
  EXPECT_EQ(read("3-0-50-7", {3, 50}), "history_changed");
  EXPECT_EQ(read("7-0-50-7", {7, 50}), "history_changed");
  EXPECT_EQ(read("2-0-50-7", {2, 51}), "history_changed");
  EXPECT_EQ(read("2-0-50-7", {2, 51}, true), "history_changed");
  EXPECT_EQ(read("2-0-50-7", {1, 50}), "history_changed");
  EXPECT_EQ(read("2-0-50-7", {6, 60}), "history_expired");
  EXPECT_EQ(events_read("2-0-50-7", false), "history_changed");
  EXPECT_EQ(events_read("2-0-50-7", false, 3, "\x93\x02\x02\x32"), "history_changed");
  for (const char* const position : {"6-0-50-7", "now", "oldest"})
    EXPECT_EQ(events_read(position, false, 8, Anchor{6, 50}.row().payload), " to 6-0-50-7");
  EXPECT_EQ(events_read("now", false, 8, Anchor{5, 50}.row().payload), " to 6-0-0-7");
}

TEST(EventPages, AnAnchorIsTakenFromTheRemindersEvenIfItIsUnreadable) {
  const store::Reminder row = Anchor{4, 99}.row();
  EXPECT_EQ(row.payload, "\x93\x01\x04\x63");
  std::vector<store::Reminder> rows{{"own", 5, 0, "tick", row.payload}, row};
  EXPECT_EQ(Anchor::take(rows).value_or(Anchor()).cursor().text(kEntity), "4-0-99-7");
  EXPECT_FALSE(Anchor::take(rows));
  ASSERT_EQ(rows.size(), 1U);
  for (const char* const payload : {"", "\x93\x02\x04\x63", "\x93\x01\x04", "\x92\x01\x04"}) {
    rows = {{row.name, row.due_ms, 0, row.method, payload}};
    EXPECT_FALSE(Anchor::take(rows));
    EXPECT_TRUE(rows.empty());
  }
}

// The events before an erase may be waiting for a subscriber, and `oldest` then names those.
TEST(EventPages, AnErrorNamesTheRevisionAfterWhichTheHistoryContinues) {
  const auto error_after = [](const char* position, std::vector<store::Event> events) {
    const wire::EventsRequest request{wire::EventPosition::parse(position, kEntity).value(), 3};
    JournalSlice slice{6, true};
    slice.events = std::move(events);
    return page_for(request, 6, std::move(slice)).error().text();
  };
  EXPECT_EQ(error_after("2", {{5, 1, "e", 2, 99}}),
            "revision 3 was trimmed or erased; continue after revision 4, or from the entity's "
            "state");
  EXPECT_EQ(error_after("2-2-99-7", {{4, 1, "e", 2, 99}}),
            "revision 2 was trimmed or erased, so the cursor that names it cannot be checked; "
            "start again if the database has lost commits; otherwise continue after revision 3, or "
            "from the entity's state");
  EXPECT_EQ(error_after("2", {}),
            "revision 3 was trimmed or erased; continue after revision 6, or from the entity's "
            "state");
}

TEST(EventPages, APositionHasOneOfFourForms) {
  for (const char* const text :
       {"", "-1", "+1", " 1", "1.0", "1-2", "1-2-", "1-2-3-", "1-2-3-4", "1-2-3-7-7", "0-1-1-7",
        "Now", "9007199254740992", "99999999999999999999"})
    EXPECT_FALSE(wire::EventPosition::parse(text, kEntity)) << text;
}

}  // namespace
}  // namespace shardbus::core
