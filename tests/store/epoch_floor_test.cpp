// A floor keeps all later grants above the epochs that a type has had.
#include "base/model/epoch_floor.hpp"

#include <gtest/gtest.h>

#include "base/model/subscription.hpp"
#include "shardbus/store_backup.hpp"
#include "store/caller.hpp"
#include "store/custody.hpp"
#include "store/databases.hpp"

namespace shardbus::store::test {
namespace {

std::uint64_t raise_floor(const Caller& node, const std::string& type, std::uint64_t at_least = 0) {
  Pending<std::uint64_t> pending;
  dynamic_cast<EpochFloor&>(*node.store).raise_epoch_floor(type, at_least, pending.done());
  return pending.get();
}

std::uint64_t custody_in(const std::string& url) {
  const Caller node{open_url(url)};
  Pending<Custody> pending;
  dynamic_cast<EpochFloor&>(*node.store).read_custody(pending.done());
  return pending.get().number;
}

std::uint64_t number_of(std::string_view receipt, const Holder& holder) {
  return custody_of(receipt, holder).number;
}

class Floors : public testing::TestWithParam<std::string> {
 public:
  [[nodiscard]] std::string new_url(const std::string& name) const {
    if (GetParam() == "postgresql") return server("new_database");
    return GetParam() == "sqlite" ? "sqlite:" + folder / name : "memory:";
  }

  TemporaryFolder folder;
  std::string url = new_url("data");
  Caller node{open_url(url)};
};
INSTANTIATE_TEST_SUITE_P(Stores, Floors, testing::Values("memory", "sqlite", "postgresql"));

TEST_P(Floors, LaterGrantsExceedItAndEarlierOnesStayValid) {
  const Fence low = node.own(0);
  for (int grant = 0; grant < 3; ++grant) node.own(1);
  EXPECT_EQ(raise_floor(node, "cart"), 3);
  EXPECT_EQ(node.write(low, put("a", 1, "v")), Outcome::committed);
  EXPECT_EQ(node.own(0).epoch, 4);
  EXPECT_EQ(node.own(0).epoch, 5);
  EXPECT_EQ(node.own(1).epoch, 4);
  const Fence first = node.own(2);
  EXPECT_EQ(first.epoch, 4);
  EXPECT_EQ(node.write(first, put("b", 1, "v")), Outcome::committed);
}

TEST_P(Floors, ItNeverFalls) {
  EXPECT_EQ(raise_floor(node, "cart", 7), 7);
  EXPECT_EQ(raise_floor(node, "unknown"), 0);
  EXPECT_EQ(node.own(0).epoch, 8);
}

class StoredFloors : public Floors {};
INSTANTIATE_TEST_SUITE_P(Stores, StoredFloors, testing::Values("sqlite", "postgresql"));

TEST_P(StoredFloors, ItOutlastsARestartAndARestore) {
  constexpr std::uint64_t kHigh = 1'000'000'000;  // above what the backup's age adds
  raise_floor(node, "cart", kHigh);
  node.store = nullptr;
  node.store = open_url(url);
  EXPECT_EQ(node.own(0).epoch, kHigh + 1);
  backup_store({.url = url}, "shardbus", folder / "archive").value();
  const std::string restored = new_url("restored");
  restore_store(folder / "archive", {.url = restored}).value();
  EXPECT_GT(Caller{open_url(restored)}.own(1).epoch, kHigh);
}

TEST_P(StoredFloors, RestoresKeepTheCustodyNumber) {
  node.acquire({kRegistryType});
  node.store = nullptr;
  const std::uint64_t custody = custody_in(url);
  for (const std::string name : {"second", "third"}) {
    backup_store({.url = url}, "shardbus", folder / name + ".sbb").value();
    url = new_url(name);
    EXPECT_NE(custody_in(url), custody);
    restore_store(folder / name + ".sbb", {.url = url}).value();
    EXPECT_EQ(custody_in(url), custody);
  }
}

class Receipts : public testing::Test {
 public:
  const Holder original{"a", "shop"}, copy{"b", "shop"}, further{"c", "shop"};
  const std::uint64_t custody = number_of("", original);
  const std::string archived = receipt_for_archive("", original, 100);
};

TEST_F(Receipts, AnOlderToolThatCopiesOneEndsTheCustody) {
  EXPECT_NE(number_of(archived, copy), custody);
  EXPECT_NE(number_of(receipt_from_archive(archived, 200, further), further), custody);
  const std::string later = receipt_for_archive(archived, copy, 200);
  EXPECT_NE(number_of(receipt_from_archive(later, 200, further), further), custody);
}

TEST_F(Receipts, AnOlderToolThatBringsTheClusterBackEndsTheCustody) {
  EXPECT_NE(number_of(receipt_from_archive(archived, 100, copy), original), custody);
  EXPECT_NE(number_of(archived, {original.identity, "other"}), custody);
}

TEST_F(Receipts, AnOlderToolThatChangesTheDirectoryEndsTheCustody) {
  const std::string restored = receipt_from_archive(archived, 100, copy);
  EXPECT_EQ(number_of(restored, copy), custody);
  EXPECT_NE(number_of(restored, {copy.identity, "shop", 1}), custody);
  EXPECT_NE(number_of("", {original.identity, "shop", 1}), custody);
}

TEST_F(Receipts, OneFromAnArchiveStillHoldsInItsOwnDatabase) {
  const std::string cloned = hand_over("", original, copy);
  EXPECT_EQ(number_of(receipt_for_archive(cloned, copy, 200), copy), custody);
}

TEST_F(Receipts, LapsesOnlyGrowOnTheWayThroughCopies) {
  Lapses first, second;
  first.raise("room", 5);
  first.raise("desk", 9);
  second.raise("room", 6);
  second.raise("desk", 2);
  const std::string restored =
      receipt_from_archive(receipt_for_archive("", original, 100, first), 100, copy);
  const std::string later =
      receipt_for_archive(hand_over(restored, copy, further), further, 200, second);
  EXPECT_EQ(number_of(later, further), custody);
  const Lapses lapses = lapses_of_archive(later, 200).value_or(Lapses());
  EXPECT_EQ(lapses.of("room"), 6);
  EXPECT_EQ(lapses.of("desk"), 9);
  EXPECT_EQ(lapses.of("hall"), 0);
  EXPECT_FALSE(lapses_of_archive(later, 300)) << "an older tool has copied it";
}

TEST_F(Receipts, OnlyAWholeOneOfAKnownFormatCounts) {
  const std::uint64_t own = number_of("", copy);
  const std::string holder = std::to_string(own);
  EXPECT_EQ(number_of("1 7 " + holder + " -1", copy), 7);
  EXPECT_EQ(number_of("2 7 " + holder + " -1 1 8 9", copy), 7);
  for (const std::string& text :
       {"3 7 " + holder + " -1", "2 7 " + holder + " -1", "2 7 " + holder + " -1 2 8 9",
        "2 7 " + holder + " -1 1 8", "1 7 " + holder, "1 x " + holder + " 0"})
    EXPECT_EQ(number_of(text, copy), own) << text;
}

}  // namespace
}  // namespace shardbus::store::test
