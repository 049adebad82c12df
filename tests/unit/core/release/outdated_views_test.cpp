#include "core/release/outdated_views.hpp"

#include <gtest/gtest.h>

#include "described.hpp"

namespace shardbus::release {
namespace {

struct ViewBackfills : testing::Test {
  static DescriptionPtr viewing(const std::string& fields,
                                const std::string& more = R"("defined": true)") {
    return described(R"({"view": ["record", "V", [)" + fields + "]], " + more + "}");
  }
  [[nodiscard]] BackfillPlan plan() const { return plan_backfill(history, {wide->digest}); }

  static constexpr const char* kTwo = R"(["a", "int", false], ["b", "int", false])";
  DescriptionPtr narrow = viewing(R"(["a", "int", false])"), wide = viewing(kTwo);
  History history = history_of({narrow, wide});
};

TEST_F(ViewBackfills, BeginOnlyWhenEveryHostHasTheAddedField) {
  EXPECT_TRUE(plan().writers.contains(narrow->digest));
  EXPECT_FALSE(plan().announced);
  const std::vector<std::set<std::uint64_t>> others{
      {}, {narrow->digest}, {narrow->digest, wide->digest}, {0, wide->digest}};
  for (const auto& running : others) EXPECT_TRUE(plan_backfill(history, running).writers.empty());
}

TEST_F(ViewBackfills, LeaveOtherVersionsAndOlderDeclarationsAlone) {
  for (const char* const more : {R"("defined": false)", R"("defined": true, "version": 2)"}) {
    const DescriptionPtr next = viewing(kTwo, more);
    EXPECT_TRUE(plan_backfill(history_of({narrow, next}), {next->digest}).writers.empty()) << more;
  }
}

TEST_F(ViewBackfills, WaitForTheRetirementOfAReleaseThatTheyCouldStrand) {
  const auto listing = [](const std::string& fields) {
    return R"("defined": true, "state": ["list", ["record", "Line", [)" + fields + "]]]";
  };
  narrow = viewing(R"(["a", "int", false])", listing(""));
  wide = viewing(kTwo, listing(R"(["tag", "str", true])"));
  history = history_of({narrow, wide});
  EXPECT_TRUE(plan().writers.empty());
  history.retire(narrow->digest, 2);
  EXPECT_TRUE(plan().writers.contains(narrow->digest));
}

TEST_F(ViewBackfills, ContinueWhereTheStoredHistorySays) {
  history.note_backfill(narrow->digest, 1, {"m"});
  history = History::decode(history.encode()).value();
  EXPECT_EQ(plan(), (BackfillPlan{{{narrow->digest, 1}}, true, "m"}));
  history.note_backfill(narrow->digest, 1, {"", true});
  history = History::decode(history.encode()).value();
  EXPECT_TRUE(plan().writers.empty());
}

TEST_F(ViewBackfills, StartAgainIfTheEarlierReleaseHasRunMeanwhile) {
  history.note_backfill(narrow->digest, 1, {"m"});
  EXPECT_FALSE(history.may_write(narrow->digest));
  history.add(narrow, 5, 0);
  history.note_backfill(narrow->digest, 1, {"", true});
  EXPECT_TRUE(history.may_write(narrow->digest));
  EXPECT_EQ(plan(), (BackfillPlan{{{narrow->digest, 5}}, false, ""}));
}

}  // namespace
}  // namespace shardbus::release
