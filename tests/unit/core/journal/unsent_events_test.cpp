#include "core/journal/unsent_events.hpp"

#include <gtest/gtest.h>

#include "base/random.hpp"

namespace shardbus::core::unsent_events_test {
namespace {

using Revisions = std::vector<std::uint64_t>;
constexpr std::size_t kAmple = 1 << 20;

bool commit(UnsentEvents& unsent, std::uint64_t after, std::uint64_t last,
            std::size_t bytes_max = kAmple) {
  const bool continues = unsent.add(after, last, bytes_max);
  while (++after <= last) unsent.keep(after, store::Event{after, 1, "event"}, bytes_max);
  return continues;
}

void add_revisions(Revisions& to, const std::vector<store::Event>& events) {
  for (const store::Event& event : events) to.push_back(event.revision);
}

Revisions take_all(UnsentEvents& unsent) {
  Revisions taken;
  add_revisions(taken, unsent.take(1000).events);
  return taken;
}

TEST(UnsentEvents, PassOverTheRevisionsOfAnotherNode) {
  std::size_t bytes = 0;
  UnsentEvents unsent(10, bytes);
  EXPECT_TRUE(commit(unsent, 10, 12));
  EXPECT_TRUE(commit(unsent, 20, 21));
  EXPECT_EQ(take_all(unsent), (Revisions{11, 12, 21}));
  EXPECT_TRUE(unsent.empty());
}

TEST(UnsentEvents, PassOverALongAbsenceWithLittleMemory) {
  std::size_t bytes = 0;
  UnsentEvents unsent(0, bytes);
  commit(unsent, 0, 1);
  commit(unsent, 1'000'000, 1'000'001);
  EXPECT_LT(bytes, 1000U);
  EXPECT_FALSE(commit(unsent, 500'000, 500'001));  // some of the other node's commits were lost
  EXPECT_EQ(take_all(unsent), (Revisions{1, 500'001}));
  EXPECT_TRUE(unsent.empty());
}

TEST(UnsentEvents, ForgetLostCommitsAndTheirRead) {
  std::size_t bytes = 0;
  UnsentEvents unsent(9, bytes);
  commit(unsent, 9, 11, 0);
  commit(unsent, 11, 12);
  EXPECT_EQ(unsent.begin_read(1000), 11U);
  EXPECT_FALSE(commit(unsent, 5, 6));
  EXPECT_FALSE(unsent.end_read(std::vector<store::Event>{{10, 1, "lost"}}));
  EXPECT_EQ(take_all(unsent), Revisions{6});
  EXPECT_TRUE(unsent.empty());
  EXPECT_EQ(bytes, 0U);
}

TEST(UnsentEvents, CountWhatAReadDoesNotFind) {
  std::size_t bytes = 0;
  UnsentEvents unsent(0, bytes);
  commit(unsent, 0, 9, 0);
  EXPECT_EQ(unsent.begin_read(5), 5U);
  EXPECT_EQ(unsent.end_read(std::vector<store::Event>{{3, 1, "event"}}), 2U);
  EXPECT_EQ(unsent.begin_read(1000), 9U);
  EXPECT_EQ(unsent.end_read({}), 6U);
  EXPECT_TRUE(unsent.empty());
}

TEST(UnsentEvents, ComeOutOnceAndInOrderWithLittleMemory) {
  constexpr std::size_t kLittle = 1000;
  Random random(1);
  std::size_t bytes = 0, from_memory = 0;
  UnsentEvents unsent(0, bytes);
  Revisions sent;
  std::uint64_t last = 0;
  const auto may_commit = [&] {
    if (last >= 5000 || !random.chance(0.2)) return;
    const std::uint64_t after = std::exchange(last, last + random.between(1, 12));
    commit(unsent, after, last, kLittle);
    EXPECT_LE(bytes, kLittle);
  };
  while (last < 5000 || !unsent.empty()) {
    may_commit();
    const std::uint64_t most = random.between(1, 8);
    const UnsentEvents::Taken taken = unsent.take(most);
    from_memory += taken.events.size();
    add_revisions(sent, taken.events);
    if (unsent.empty() || taken.steps == most) continue;
    const std::uint64_t first = unsent.first();
    const std::uint64_t found = random.between(first, unsent.begin_read(most));
    may_commit();
    std::vector<store::Event> events;
    for (std::uint64_t one = first; one <= found; ++one) events.push_back({one, 1, "event"});
    ASSERT_EQ(unsent.end_read(events), 0U);
    add_revisions(sent, events);
  }
  ASSERT_EQ(sent.size(), last);
  for (std::size_t i = 0; i < sent.size(); ++i) ASSERT_EQ(sent[i], i + 1);
  EXPECT_GT(from_memory, 500U);
  EXPECT_GT(last - from_memory, 500U);
  EXPECT_EQ(bytes, 0U);
}

}  // namespace
}  // namespace shardbus::core::unsent_events_test
