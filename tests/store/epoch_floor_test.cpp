// A floor keeps all later grants above the epochs that a type has had.
#include "base/model/epoch_floor.hpp"

#include <gtest/gtest.h>

#include "shardbus/store_backup.hpp"
#include "store/caller.hpp"
#include "store/databases.hpp"

namespace shardbus::store::test {
namespace {

std::uint64_t raise_floor(const Caller& node, const std::string& type, std::uint64_t at_least = 0) {
  Pending<std::uint64_t> pending;
  dynamic_cast<EpochFloor&>(*node.store).raise_epoch_floor(type, at_least, pending.done());
  return pending.get();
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

}  // namespace
}  // namespace shardbus::store::test
