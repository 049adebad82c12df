#include "core/release/handover.hpp"

#include <gtest/gtest.h>

#include "described.hpp"

namespace shardbus::release {
namespace {

DescriptionPtr in_memory(const std::string& fields, bool defined = true) {
  return with_fields(fields, std::string(R"(, "persistence": "none", "defined": )") +
                                 (defined ? "true" : "false"));
}

SavedState saved_as(std::string_view json) {
  return std::make_shared<const std::string>(value_of(json));
}

// Returns what the host loads, and what its unchanged save becomes.
std::pair<nlohmann::json, nlohmann::json> through(const DescriptionPtr& host,
                                                  const std::vector<DescriptionPtr>& known,
                                                  std::string_view json) {
  const History history = history_of(known);
  const Gaps gaps(history, host->digest);
  SavedState state = saved_as(json);
  const HiddenFields hidden = hand_over(state, history, host->digest, &gaps);
  return {json_of(*state), json_of(restore(*state, hidden))};
}

TEST(Handover, AnAddedFieldIsCarriedInEitherOrderOfTheReleases) {
  const auto old = in_memory(R"(["n", "int", true])", false);
  const auto canary = in_memory(R"(["n", "int", true], ["limit", "int", true, 0])", false);
  for (const auto& known : {std::vector{old, canary}, std::vector{canary, old}}) {
    const auto [shown, saved] = through(old, known, R"({"n": 1, "limit": 7})");
    EXPECT_EQ(shown, nlohmann::json::parse(R"({"n": 1})"));
    EXPECT_EQ(saved, nlohmann::json::parse(R"({"n": 1, "limit": 7})"));
  }
}

TEST(Handover, OnlyADefinedTypeCarriesAFieldOfAnUnknownRelease) {
  const std::string fields = R"(["in", ["record", "", [["a", "int", true]]], true])";
  const std::string state = R"({"in": {"a": 1, "b": 2}})";
  const auto defined = in_memory(fields);
  const auto [shown, saved] = through(defined, {defined}, state);
  EXPECT_EQ(shown, nlohmann::json::parse(R"({"in": {"a": 1}})"));
  EXPECT_EQ(saved, nlohmann::json::parse(state));
  const auto hosted = in_memory(fields, false);
  EXPECT_EQ(through(hosted, {hosted}, state).first, nlohmann::json::parse(state));
}

TEST(Handover, ARenamedFieldIsLeftForTheHostToRefuse) {
  const auto old = in_memory(R"(["total", "int", true])");
  const auto renamed = in_memory(R"(["balance", "int", true])");
  EXPECT_EQ(through(renamed, {old, renamed}, R"({"total": 5})").first,
            nlohmann::json::parse(R"({"total": 5})"));
}

TEST(Handover, ASetFieldOfAnItemNeedsItsRelease) {
  const auto items = [](const std::string& more) {
    return in_memory(R"(["items", ["list", ["record", "", [["sku", "str", false])" + more +
                     "]]], true]");
  };
  const auto old = items("");
  const Gaps gaps(history_of({old, items(R"(, ["note", "str", true, ""])")}), old->digest);
  EXPECT_FALSE(lack_in_saved(saved_as(R"({"items": [{"sku": "a", "note": ""}]})"), *old, gaps));
  EXPECT_TRUE(lack_in_saved(saved_as(R"({"items": [{"sku": "a", "note": "x"}]})"), *old, gaps));
}

}  // namespace
}  // namespace shardbus::release
