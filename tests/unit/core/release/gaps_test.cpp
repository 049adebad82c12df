#include "core/release/gaps.hpp"

#include <gtest/gtest.h>

#include "base/random.hpp"
#include "described.hpp"
#include "wire/patch.hpp"

namespace shardbus::release {
namespace {

Gaps gaps_of_first(const std::vector<DescriptionPtr>& releases) {
  return {history_of(releases), releases.front()->digest};
}

std::string lack_text(const std::optional<Lack>& lack) {
  return lack ? lack->what : "nothing";
}

DescriptionPtr with_items(const std::string& fields) {
  return with_fields(R"(["items", ["list", ["record", "Item", [["sku", "str", false])" + fields +
                     "]]], true]");
}

DescriptionPtr with_add(const std::string& fields, const std::string& methods = "") {
  return described(
      R"({"methods": {"add": {"parameters":
          ["union", "int", ["record", "", [["qty", "int", false])" +
      fields + "]]]}" + methods + "}}");
}

DescriptionPtr with_events(const std::string& kinds, const std::string& fields = "") {
  return described(R"({"state": ["record", "S", [["sum", "int", true])" + fields +
                   R"(]], "events": ["union", ["record", "Added", [["n", "int", false]]])" + kinds +
                   "]}");
}

TEST(Gaps, AnAddedFieldIsHiddenAndCarried) {
  const auto old =
      with_fields(R"(["n", "int", true], ["in", ["record", "", [["a", "int", true]]], true])");
  const auto canary = with_fields(R"(["n", "int", true], ["limit", "int", true, 0],
      ["in", ["record", "", [["a", "int", true], ["b", "str", true]]], true])");
  const Gaps gaps = gaps_of_first({old, canary});
  Recovery stored = stored_as(R"({"n": 1, "limit": 7, "in": {"a": 1, "b": "x"}})");
  EXPECT_EQ(lack_text(gaps.lack_in(stored)), "nothing");
  const HiddenFields hidden = gaps.narrow(stored);
  EXPECT_EQ(*stored.state.data, value_of(R"({"n": 1, "in": {"a": 1}})"));
  EXPECT_EQ(restore(value_of(R"({"n": 2, "in": {"a": 3}})"), hidden),
            value_of(R"({"n": 2, "in": {"a": 3, "b": "x"}, "limit": 7})"));
  EXPECT_EQ(json_of(restore(value_of("{}"), hidden)),
            json_of(value_of(R"({"in": {"b": "x"}, "limit": 7})")));
  EXPECT_TRUE(Gaps(history_of({old, canary}), canary->digest).empty());
}

TEST(Gaps, APatchCarriesItToo) {
  const Gaps gaps = gaps_of_first({with_fields(R"(["m", "any", true])"),
                                   with_fields(R"(["m", "any", true], ["limit", "int", true])")});
  const std::string whole = value_of(R"({"limit": 7, "m": {"a": 1}})");
  Recovery stored = stored_as(R"({"limit": 7, "m": {"a": 1}})");
  const Json edit = Json::binary(Json::to_msgpack(Json::parse(R"([["b", 2]])")), 80);
  const std::string patch = packed_json(Json::array({"$patch", 1, 1, Json{{"m", edit}}}));
  const std::vector<std::string> patches{restore_in_patch(patch, gaps.narrow(stored))};
  EXPECT_EQ(wire::merge_patches(whole, patches),
            value_of(R"({"m": {"a": 1, "b": 2}, "limit": 7})"));
}

TEST(Gaps, AFieldOfAnItemNeedsItsReleaseOnceItIsSet) {
  const Gaps gaps = gaps_of_first({with_items(""), with_items(R"(, ["note", "str", true, ""])")});
  Recovery unset = stored_as(R"({"items": [{"sku": "a", "note": ""}]})");
  EXPECT_EQ(lack_text(gaps.lack_in(unset)), "nothing");
  EXPECT_TRUE(gaps.narrow(unset).empty());
  EXPECT_EQ(*unset.state.data, value_of(R"({"items": [{"sku": "a"}]})"));
  EXPECT_EQ(lack_text(gaps.lack_in(stored_as(R"({"items": [{"sku": "a", "note": "x"}]})"))),
            "the field `items[].note` of the stored state");
}

TEST(Gaps, ADefaultCountsOnlyIfAllReleasesAgreeOnIt) {
  const Gaps gaps = gaps_of_first({with_items(""), with_items(R"(, ["n", "int", true, 0])"),
                                   with_items(R"(, ["n", "int", true, 5])")});
  EXPECT_TRUE(gaps.lack_in(stored_as(R"({"items": [{"sku": "a", "n": 0}]})")));
  EXPECT_TRUE(gaps.lack_in(stored_as(R"({"items": [{"sku": "a", "n": 5}]})")));
}

TEST(Gaps, ARenamedFieldIsHiddenFromNeitherRelease) {
  const auto old = with_fields(R"(["balance", "int", true])");
  const auto renamed = with_fields(R"(["amount", "int", true])");
  EXPECT_TRUE(gaps_of_first({old, renamed}).empty());
  EXPECT_TRUE(Gaps(history_of({old, renamed}), renamed->digest).empty());
}

TEST(Gaps, DataOfAnotherVersionIsLeftToTheUpgrade) {
  const Gaps gaps = gaps_of_first({with_fields("", R"(, "version": 2)"),
                                   with_fields(R"(["n", "int", true])", R"(, "version": 2)")});
  Recovery stored = stored_as(R"({"n": 1})");
  EXPECT_TRUE(gaps.narrow(stored).empty());
  EXPECT_EQ(*stored.state.data, value_of(R"({"n": 1})"));
}

TEST(Gaps, TheFieldsOfARetiredReleaseAreDropped) {
  const auto old = with_items(""), canary = with_items(R"(, ["note", "str", true])");
  History history = history_of({old, canary});
  history.retire(canary->digest, 2);
  Recovery stored = stored_as(R"({"items": [{"sku": "a", "note": "x"}]})");
  EXPECT_TRUE(Gaps(history, old->digest).narrow(stored).empty());
  EXPECT_EQ(*stored.state.data, value_of(R"({"items": [{"sku": "a"}]})"));
}

TEST(Gaps, AnUpgradeDoesNotMeetTheFieldsOfARetiredRelease) {
  const auto old = with_fields(R"(["n", "int", true])");
  const auto canary = with_fields(R"(["n", "int", true], ["limit", "int", true])");
  const auto next = with_fields(R"(["renamed", "int", true])", R"(, "version": 2)");
  History history = history_of({old, canary, next});
  EXPECT_TRUE(Gaps(history, next->digest).empty());
  // A repeat must not make the canary the one that stayed the longest.
  for (const auto& [release, revision] :
       {std::pair(canary, 2U), std::pair(old, 3U), std::pair(canary, 4U)}) {
    history.retire(release->digest, revision);
    Recovery stored = stored_as(R"({"n": 1, "limit": 7})");
    EXPECT_TRUE(Gaps(history, next->digest).narrow(stored).empty());
    EXPECT_EQ(*stored.state.data, value_of(R"({"n": 1})"));
  }
}

TEST(Gaps, AMessageNeedsTheReleaseWhoseAdditionItUses) {
  const auto old = with_add(""),
             canary = with_add(R"(, ["note", ["optional", "str"], true, null])", R"(, "gift": {})");
  const Gaps gaps = gaps_of_first({old, canary});
  EXPECT_EQ(lack_text(gaps.lack_in("gift", value_of("null"))), "the method gift");
  EXPECT_EQ(lack_text(gaps.lack_in("add", value_of(R"({"qty": 1, "note": "x"})"))),
            "the field `note` of the method add");
  for (const char* payload :
       {"3", R"("five")", R"({"qty": 1, "note": null})", R"({"qty": 1, "typo": 2})"})
    EXPECT_EQ(lack_text(gaps.lack_in("add", value_of(payload))), "nothing") << payload;
  EXPECT_EQ(gaps.narrowed("add", value_of(R"({"qty": 1, "note": null})")),
            value_of(R"({"qty": 1})"));
  EXPECT_EQ(gaps.narrowed("add", "\x82\xa1"), "\x82\xa1");
}

TEST(Gaps, KeywordsAreNotTakenForTheMapThatTheFirstParameterIs) {
  const auto put = [](const std::string& more) {
    return described(R"({"methods": {"put": {"parameters": ["union", ["map", "str", "any"],
        ["record", "", [["prices", "any", false])" +
                     more + "]]]}}}");
  };
  const Gaps gaps = gaps_of_first({put(""), put(R"(, ["note", "str", true, ""])")});
  EXPECT_TRUE(gaps.lack_in("put", value_of(R"({"prices": {}, "note": "x"})")));
  EXPECT_FALSE(gaps.lack_in("put", value_of(R"({"a": 1})")));
}

TEST(Gaps, BadInputDoesNotWaitForAReleaseThatChecksNothing) {
  EXPECT_TRUE(gaps_of_first({with_add(""), described(R"({"methods": {"add": {}}})")}).empty());
}

TEST(Gaps, AMessageWithoutANewRequiredParameterNeedsTheEarlierRelease) {
  const auto old = with_add(""), next = with_add(R"(, ["who", "str", false])");
  const auto lack =
      Gaps(history_of({old, next}), next->digest).lack_in("add", value_of(R"({"qty": 1})"));
  EXPECT_EQ(lack_text(lack), "a default for `who` of the method add");
  EXPECT_FALSE(lack && lack->later);
}

TEST(Gaps, ANewKindOfEventIsNeverTakenForTheOnlyOldOne) {
  const Gaps gaps = gaps_of_first(
      {with_events(""), with_events(R"(, ["record", "Taken", [["n", "int", false]]])")});
  EXPECT_EQ(
      lack_text(gaps.lack_in(stored_as("", {R"({"n": 1})", R"({"$type": "Added", "n": 1})"}))),
      "nothing");
  EXPECT_EQ(lack_text(gaps.lack_in(stored_as("", {R"({"$type": "Taken", "n": 1})"}))),
            "`Taken` of the stored events");
  EXPECT_FALSE(gaps.outdates_snapshots());
}

TEST(Gaps, AFieldThatEventsComputeIsReplayedInsteadOfCarried) {
  const Gaps gaps =
      gaps_of_first({with_events(""), with_events("", R"(, ["count", "int", true])")});
  Recovery stored = stored_as(R"({"sum": 3, "count": 2})");
  EXPECT_TRUE(gaps.narrow(stored).empty());
  EXPECT_EQ(*stored.state.data, value_of(R"({"sum": 3})"));
  EXPECT_TRUE(gaps.outdates_snapshots());
}

TEST(Gaps, AKindOfEventIsAlsoRecognisedByAFieldOfItsOwn) {
  const auto kind = [](const std::string& name) {
    return R"(["record", ")" + name + R"(", [["kind", ["enum", ")" + name + R"("], false]]])";
  };
  const Gaps gaps = gaps_of_first(
      {described(R"({"events": ["union", )" + kind("Paid") + "]}"),
       described(R"({"events": ["union", )" + kind("Paid") + "," + kind("Refunded") + "]}")});
  EXPECT_FALSE(gaps.lack_in(stored_as("", {R"({"kind": "Paid"})"})));
  EXPECT_TRUE(gaps.lack_in(stored_as("", {R"({"kind": "Refunded"})"})));
}

TEST(Gaps, WidthsThatHaveAMeaningSurvive) {
  using namespace std::string_literals;
  const std::string list = R"(["b", ["list", "int"], true])";
  const Gaps gaps =
      gaps_of_first({with_fields(list), with_fields(R"(["a", "int", true], )" + list)});
  const std::string whole = "\xdf\0\0\0\2\xdb\0\0\0\1a\7\xa1"s + "b\xdc\0\0"s;
  Recovery stored{1, {1, 1, std::make_shared<const std::string>(whole)}};
  const HiddenFields hidden = gaps.narrow(stored);
  EXPECT_EQ(*stored.state.data, "\xdf\0\0\0\1\xdb\0\0\0\1b\xdc\0\0"s);
  EXPECT_EQ(restore(*stored.state.data, hidden), whole);
}

// Two shapes, of which the second adds fields, and a value as each of them has it.
struct DrawnPair {
  Json old_shape, new_shape, old_value, new_value;
  Json kept;          // what the new release must read after a write by the old one
  bool lack = false;  // an addition that cannot be carried is set
};

DrawnPair draw_pair(Random& random, int depth, bool carries) {
  const std::uint64_t kind = depth == 0 ? 3 : (depth > 3 ? 0 : random.below(5));
  if (kind == 0) return {"int", "int", depth, depth, depth};
  if (kind < 3) {
    const DrawnPair inner = draw_pair(random, depth + 1, false);
    const auto shape = [kind](const Json& of) {
      return kind == 1 ? Json::array({"list", of}) : Json::array({"map", "str", of});
    };
    const auto value = [kind](const Json& of) {
      return kind == 1 ? Json::array({of, of}) : Json{{"k", of}};
    };
    return {shape(inner.old_shape), shape(inner.new_shape), value(inner.old_value),
            value(inner.new_value), value(inner.kept),      inner.lack};
  }
  const Json record = Json::array({"record", "R", Json::array()});
  DrawnPair pair{record, record, Json::object(), Json::object(), Json::object()};
  for (std::uint64_t i = random.between(1, 4); i > 0; --i) {
    const std::string name = "f" + std::to_string(i);
    if (random.chance(0.3)) {
      const int value = random.chance(0.7) ? 0 : 9;
      pair.new_shape[2].push_back(Json::array({name, "int", true, 0}));
      pair.new_value[name] = value;
      if (carries) pair.kept[name] = value;
      pair.lack |= !carries && value != 0;
      continue;
    }
    const DrawnPair inner = draw_pair(random, depth + 1, carries);
    pair.old_shape[2].push_back(Json::array({name, inner.old_shape, false}));
    pair.new_shape[2].push_back(Json::array({name, inner.new_shape, false}));
    pair.old_value[name] = inner.old_value;
    pair.new_value[name] = inner.new_value;
    pair.kept[name] = inner.kept;
    pair.lack |= inner.lack;
  }
  return pair;
}

TEST(Gaps, AnyAdditionIsCarriedOrRouted) {
  int lacks = 0;
  for (std::uint64_t seed = 0; seed < 1000; ++seed) {
    Random random(seed);
    const DrawnPair pair = draw_pair(random, 0, true);
    const auto old = described(Json{{"state", pair.old_shape}}.dump());
    const auto next = described(Json{{"state", pair.new_shape}}.dump());
    ASSERT_EQ(history_of({old}).conflict(*next), "") << seed;
    const Gaps gaps = gaps_of_first({old, next});
    Recovery stored = stored_as(pair.new_value.dump());
    ASSERT_EQ(gaps.lack_in(stored).has_value(), pair.lack) << seed;
    lacks += pair.lack ? 1 : 0;
    if (pair.lack) continue;
    const HiddenFields hidden = gaps.narrow(stored);
    ASSERT_EQ(*stored.state.data, packed_json(pair.old_value)) << seed;
    ASSERT_EQ(json_of(restore(*stored.state.data, hidden)), json_of(packed_json(pair.kept)))
        << seed;
  }
  EXPECT_GT(lacks, 100);
}

}  // namespace
}  // namespace shardbus::release
