#include "core/release/history.hpp"

#include <gtest/gtest.h>

#include <fstream>

#include "base/random.hpp"
#include "described.hpp"

namespace shardbus::release {
namespace {

constexpr const char* kBalance = R"(["balance", "int", true, 0])";
constexpr const char* kWithLimit = R"(["balance", "int", true, 0], ["limit", "int", true, 0])";

// The effects and texts of what changes between two shapes of the field `x`.
std::string changes(const std::string& before, const std::string& after) {
  std::string all;
  for (const Difference& one : differences(*with_fields(R"(["x", )" + before + ", true]"),
                                           *with_fields(R"(["x", )" + after + ", true]")))
    all += std::string(name_of(one.effect)) + ": " + one.text + ";";
  return all;
}

TEST(Description, TheDigestIgnoresTheOrderOfFieldsAndTheNamesOfClasses) {
  const auto first =
      described(R"({"state": ["record", "A", [["a", "int", true], ["b", "str", true]]]})");
  const auto second =
      described(R"({"state": ["record", "B", [["b", "str", true], ["a", "int", true]]]})");
  EXPECT_EQ(first->digest, second->digest);
  EXPECT_EQ(read_description(first->packed).value()->packed, first->packed);
  EXPECT_NE(described(R"({"events": ["union", ["record", "A", []]]})")->digest,
            described(R"({"events": ["union", ["record", "B", []]]})")->digest);
}

TEST(Description, AKindOfALaterReleaseIsAny) {
  EXPECT_EQ(to_text(described(R"({"state": ["list", ["matrix", 3, 3]], "more": 1})")->state),
            "list[any]");
}

TEST(Description, AMalformedOneIsRefused) {
  for (const char* json :
       {R"([])", R"({"state": []})", R"({"state": "list"})", R"({"state": ["map", "int"]})",
        R"({"state": ["ref", "Nobody"]})", R"({"persistence": "tape"})", R"({"methods": 3})",
        R"({"state": ["record", "A", [["a", "int", true], ["a", "int", true]]]})"})
    EXPECT_EQ(read_description(value_of(json)).error().code(), Errc::invalid_argument) << json;
}

TEST(Description, OnlyADefinedTypeIsRefusedForItsDescription) {
  Behaviour behaviour{.version = 3, .handlers = {{"add"}}};
  behaviour.description = value_of(R"({"state": ["ref", "Nobody"]})");
  EXPECT_TRUE(description_of(behaviour).value()->methods.contains("add"));
  behaviour.description = value_of(R"({"defined": true, "state": ["ref", "Nobody"]})");
  EXPECT_FALSE(description_of(behaviour));
}

TEST(Differences, NameEachChangeOfAStoredField) {
  EXPECT_EQ(changes(R"("int")", R"("int")"), "");
  EXPECT_EQ(changes(R"("int")", R"("str")"),
            "conflict: changes the state field `x` from int to str;");
  EXPECT_EQ(changes(R"("int")", R"(["optional", "int"])"),
            "routed: widens the state field `x` from int to int | nil;");
  EXPECT_EQ(changes(R"("int")", R"("float")"),
            "routed: widens the state field `x` from int to float;");
  EXPECT_EQ(changes(R"("float")", R"("int")"),
            "conflict: changes the state field `x` from float to int;");
  EXPECT_EQ(changes(R"("str")", R"("uuid")"),
            "none: declares the state field `x` as uuid instead of str;");
  EXPECT_EQ(changes(R"("any")", R"("int")"), "none: declares the state field `x` as int;");
  EXPECT_EQ(changes(R"(["enum", "a", -40])", R"(["enum", "a", "c"])"),
            "conflict: removes the value -40 from the state field `x`;"
            "routed: adds the value \"c\" to the state field `x`;");
  EXPECT_EQ(changes(R"(["record", "", []])", R"(["record", "", [["y", "int", true]]])"),
            "carried: adds the state field `x.y`;");
  EXPECT_EQ(changes(R"(["record", "", []])", R"(["record", "", [["y", "int", false]]])"),
            "conflict: adds the state field `x.y` without a default;");
  EXPECT_EQ(changes(R"(["list", ["record", "", []]])",
                    R"(["list", ["record", "", [["y", "int", true]]]])"),
            "routed: adds the state field `x[].y`;");
}

TEST(Differences, EndInRecursiveTypes) {
  const std::string tree = R"(["record", "T", [["next", ["optional", ["ref", "T"]], true]]])";
  const std::string unrolled = R"(["record", "U", [["next", ["optional",
      ["record", "V", [["next", ["optional", ["ref", "U"]], true]]]], true]]])";
  EXPECT_EQ(changes(tree, unrolled), "");
  EXPECT_EQ(changes(unrolled, tree), "");
}

TEST(History, ARenamedFieldConflictsUntilTheVersionIsRaised) {
  const History history = history_of({with_fields(kBalance)});
  const std::string renamed = R"(["amount", "int", true])";
  EXPECT_EQ(history.conflict(*with_fields(renamed)),
            "compared with release 1, it removes the state field `balance`; keep that declaration, "
            "or raise its version to 2 "
            "and add an upgrade");
  EXPECT_EQ(history.conflict(*with_fields(renamed, R"(, "version": 2)")), "");
}

TEST(History, ARaisedVersionNeedsAnUpgrade) {
  const auto bare = with_fields(kBalance, R"(, "version": 2, "upgrades": false)");
  EXPECT_EQ(
      history_of({with_fields(kBalance)}).conflict(*bare),
      "compared with release 1, it raises the version from 1 to 2 without an upgrade; add one "
      "that converts the stored data");
  EXPECT_EQ(History().conflict(*bare), "");
}

TEST(History, RenamingTheOnlyKindOfEventConflicts) {
  const History history =
      history_of({described(R"({"events": ["union", ["record", "Paid", []]]})")});
  EXPECT_NE(history.conflict(*described(R"({"events": ["union", ["record", "Charged", []]]})")),
            "");
}

TEST(History, ARollbackIsNoConflictButAFixOfTheOldReleaseIs) {
  const auto old = with_fields(kBalance), canary = with_fields(kWithLimit);
  const auto fix = with_fields(kBalance, R"(, "methods": {"audit": {}})");
  History history = history_of({old, canary});
  EXPECT_EQ(history.conflict(*old), "");
  EXPECT_NE(history.conflict(*fix).find("removes the state field `limit`"), std::string::npos);
  EXPECT_EQ(
      history.losses_of(canary->digest).value(),
      std::vector<std::string>{"it adds the state field `limit`: its stored values are dropped"});
  EXPECT_TRUE(history.losses_of(old->digest).value().empty());
  history.retire(canary->digest, 2);
  EXPECT_EQ(history.conflict(*fix), "");
  EXPECT_NE(history.conflict(*with_fields(kBalance + std::string(R"(, ["limit", "str", true])"))),
            "");
  EXPECT_FALSE(history.losses_of(old->digest));
  history.add(canary, 2, 0);
  EXPECT_EQ(history.find(canary->digest)->number, 3);
  EXPECT_TRUE(history.is_live(canary->digest));
}

TEST(History, ARetiredReleaseGetsItsPlaceBackForARollback) {
  const auto old = with_fields(kBalance), next = with_fields(kWithLimit);
  History history = history_of({old, next});
  history.retire(old->digest, 2);
  EXPECT_EQ(history.conflict(*old), "");
  history.add(old, 3, 0);
  EXPECT_EQ(history.find(old->digest)->number, 1);
  EXPECT_TRUE(Gaps(history, old->digest).concerns_data());
}

TEST(History, NeverForgetsAReleaseThatRuns) {
  const auto first = described("{}");
  History history = history_of({first});
  for (int i = 2; i < 50; ++i)
    history.add(described(Json{{"version", i}}.dump()), 1, 0, {first->digest});
  EXPECT_EQ(history.releases().front().number, 1);
}

TEST(History, ForgetsCoveredReleasesFirst) {
  const auto unique = described(R"({"methods": {"gone": {}}})");
  History history = history_of({unique});
  Json methods = Json::object();
  for (int i = 0; i < 100; ++i) {
    methods["m" + std::to_string(i)] = Json::object();
    history.add(described(Json{{"methods", methods}}.dump()), 1, 0);
  }
  EXPECT_EQ(history.releases().size(), History::kReleasesMax);
  EXPECT_EQ(history.releases().back().number, 101);
  EXPECT_TRUE(history.is_live(unique->digest));
}

std::string format_1() {
  std::ifstream file(SHARDBUS_TESTS "/durable/fixtures/releases-v1.bin", std::ios::binary);
  return {std::istreambuf_iterator<char>(file), {}};
}

// Hosts are recognised by their digests, so those are part of the format.
TEST(History, Format1KeepsOpening) {
  const History history = History::decode(format_1()).value();
  ASSERT_EQ(history.releases().size(), 2);
  const Release& canary = history.releases().back();
  EXPECT_EQ(to_text(canary.description->state), "WalletState{balance?: int, limit?: int}");
  EXPECT_EQ(digest_text(canary.description->digest), "9f17e8365dcd");
  EXPECT_TRUE(canary.retired);
  EXPECT_EQ(history.encode(), format_1());
}

TEST(History, DamagedBytesAreRefusedOrStayUsable) {
  const std::string good = format_1();
  Random random(1);
  int refused = 0;
  for (int i = 0; i < 3000; ++i) {
    std::string bytes =
        good.substr(0, random.chance(0.1) ? random.between(1, good.size()) : good.size());
    bytes[random.below(bytes.size())] = static_cast<char>(random.below(256));
    const Result<History> read = History::decode(bytes);
    refused += read ? 0 : 1;
    if (!read) continue;
    EXPECT_TRUE(History::decode(read->encode()));
    for (const Release& one : read->releases()) (void)Gaps(*read, one.description->digest);
  }
  EXPECT_GT(refused, 1000);
}

}  // namespace
}  // namespace shardbus::release
