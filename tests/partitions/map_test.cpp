#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <map>
#include <set>
#include <sstream>

#include "base/hash.hpp"
#include "base/random.hpp"
#include "core/coordinator/next_map.hpp"
#include "core/placement/custom.hpp"
#include "wire/partition_codec.hpp"

namespace shardbus::coordinator {
namespace {

using ::testing::HasSubstr;

ShardId home(const TypeMap& type, std::string_view id) {
  return leaf_of(type.map.cuts, shard_of(id, type.shard_count), id);
}

Result<NextMap> change(TypeMap& type, OrderKind kind, std::uint32_t shard, std::string id = {}) {
  auto next = next_map(type, {kind, {}, {type.type, ShardId{shard}}, {}, {}, std::move(id)});
  if (next) type.map = {type.map.version + 1, next->cuts};
  return next;
}

std::vector<std::string> ids(std::size_t count) {
  std::vector<std::string> all;
  all.reserve(count);
  for (std::size_t i = 0; i < count; ++i) all.push_back("cart-" + std::to_string(i));
  return all;
}

TEST(PartitionMapTest, EachSplitHalvesItsShardWhateverTheCount) {
  for (const std::uint32_t count : {1U, 3U, 4U, 16U}) {
    TypeMap type{"cart", count};
    for (int depth = 0; depth < 4; ++depth) {
      const ShardId to = change(type, OrderKind::split, 0)->to;
      std::map<ShardId, double> sizes;
      for (const std::string& id : ids(std::size_t{8000} * count)) ++sizes[home(type, id)];
      EXPECT_NEAR(sizes[to] / (sizes[to] + sizes[ShardId{0}]), 0.5, 0.06) << count << " " << depth;
    }
  }
}

TEST(PartitionMapTest, FamiliesAreComparedByPlace) {
  using Places = std::vector<std::uint32_t>;
  TypeMap one{"cart", 2};
  TypeMap other = one;
  ASSERT_TRUE(change(one, OrderKind::split, 1));
  EXPECT_EQ(changed_places(one.map, other.map, ShardId{0}), Places{});
  EXPECT_EQ(changed_places(one.map, other.map, ShardId{1}), (Places{0, 1}));
  ASSERT_TRUE(change(other, OrderKind::split, 0));
  ASSERT_TRUE(change(other, OrderKind::split, 1));  // its half is shard 3, not 2
  EXPECT_EQ(changed_places(one.map, other.map, ShardId{1}), Places{});
  ASSERT_TRUE(change(other, OrderKind::split, 3));
  EXPECT_EQ(changed_places(one.map, other.map, ShardId{1}), (Places{1, 2}));
}

TEST(PartitionMapTest, AShardWithTheSameIdsInAnotherPlaceNeedsAnotherLease) {
  TypeMap one{"cart", 2};
  const ShardId half = change(one, OrderKind::split, 1)->to;
  PartitionMap other = one.map;
  EXPECT_TRUE(changed_leases(one.map, other).empty());
  ++other.cuts.at(0).place;
  EXPECT_TRUE(changed_shards(one.map, other).empty());
  EXPECT_EQ(changed_leases(one.map, other), std::vector{half});
}

TEST(PartitionMapTest, EveryChangeMovesIdsBetweenItsTwoShardsOnly) {
  const std::vector<std::string> all = ids(400);
  const std::array kinds{OrderKind::split, OrderKind::merge, OrderKind::isolate,
                         OrderKind::release};
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    Random random(seed);
    TypeMap type{"cart", static_cast<std::uint32_t>(random.between(1, 3))};
    for (int step = 0; step < 60; ++step) {
      const TypeMap before = type;
      const auto shard =
          static_cast<std::uint32_t>(random.below(slots_of(type.map, type.shard_count)));
      const auto next = change(type, kinds.at(random.below(4)), shard, all[random.below(6)]);
      if (!next) continue;
      ASSERT_TRUE(is_valid(type.map, type.shard_count));
      EXPECT_THAT(changed_shards(before.map, type.map),
                  testing::UnorderedElementsAre(next->from, next->to));
      for (const std::string& id : all) {
        const std::pair way(home(before, id), home(type, id));
        ASSERT_TRUE(way.first == way.second || way == std::pair(next->from, next->to)) << seed;
      }
    }
  }
}

TEST(PartitionMapTest, IdsWithOneTagStayTogether) {
  TypeMap type{"cart", 1};
  for (int i = 0; i < 8; ++i) ASSERT_TRUE(change(type, OrderKind::split, 0));
  const ShardId own = change(type, OrderKind::isolate, 0, "{ann}basket")->to;
  EXPECT_EQ(home(type, "{ann}orders"), own);
  EXPECT_EQ(home(type, "ann"), own);
  EXPECT_EQ(home(type, "{bob}basket"), home(type, "x{bob}"));
  for (const std::string& id : ids(1000)) ASSERT_NE(home(type, id), own);
}

TEST(PartitionMapTest, MergesUndoSplitsInReverseOrder) {
  TypeMap type{"cart", 4};
  ASSERT_EQ(change(type, OrderKind::split, 1)->to, ShardId{4});
  ASSERT_EQ(change(type, OrderKind::split, 1)->to, ShardId{5});
  ASSERT_EQ(change(type, OrderKind::split, 5)->to, ShardId{6});
  EXPECT_THAT(change(type, OrderKind::merge, 4).error().text(),
              HasSubstr("cart:6 was split off later"));
  EXPECT_THAT(change(type, OrderKind::merge, 1).error().text(),
              HasSubstr("cart:6 was split off later"));
  EXPECT_EQ(change(type, OrderKind::merge, 5)->from, ShardId{6});
  EXPECT_EQ(change(type, OrderKind::merge, 5)->to, ShardId{1});
  EXPECT_EQ(change(type, OrderKind::merge, 1)->from, ShardId{4});
  EXPECT_THAT(change(type, OrderKind::merge, 1).error().text(), HasSubstr("is not split"));
}

TEST(PartitionMapTest, LimitsAreErrors) {
  TypeMap type{"cart", 16};
  for (std::uint32_t i = 0; i < kFamilyCutsMax; ++i) ASSERT_TRUE(change(type, OrderKind::split, 0));
  EXPECT_EQ(change(type, OrderKind::split, 0).error().code(), Errc::exhausted);
  for (std::uint32_t i = kFamilyCutsMax; i < kCutsMax; ++i)
    ASSERT_TRUE(change(type, OrderKind::split, 1 + i % 15));
  EXPECT_THAT(change(type, OrderKind::split, 1).error().text(), HasSubstr("512 more"));
  TypeMap widest{"cart", 65536};
  EXPECT_EQ(change(widest, OrderKind::split, 0).error().code(), Errc::exhausted);
}

TEST(PartitionMapTest, ACustomStrategySeesOriginalShards) {
  PlacementSnapshot snapshot;
  snapshot.nodes = {{NodeKey{1}, 0, {}, "a"}};
  snapshot.owners.resize(3);
  snapshot.roots = {ShardId{1}};
  std::vector<std::array<std::uint32_t, 3>> asked;
  (void)placement::custom(
      snapshot, {"mine", [&asked](const AllocationRequest& request) {
                   asked.push_back({request.shard, request.shard_count, request.split_shard});
                   return "a";
                 }});
  EXPECT_EQ(asked, (decltype(asked){{0, 2, 0}, {1, 2, 0}, {1, 2, 2}}));
}

TypeMap fixture_map() {
  return {"cart",
          4,
          {7,
           {{ShardId{4}, ShardId{1}, ShardId{1}, 1},
            {ShardId{6}, ShardId{1}, ShardId{4}, 3},
            {ShardId{5}, shard_of("hot\xff", 4), shard_of("hot\xff", 4), 2, "hot\xff"}}}};
}

// The fixture and these homes are stored data: neither may ever change.
TEST(StoredMapTest, Version1KeepsOpening) {
  std::ostringstream bytes;
  bytes << std::ifstream(SHARDBUS_TESTS "/partitions/fixtures/map-v1.msgpack", std::ios::binary)
               .rdbuf();
  TypeMap read;
  ASSERT_EQ(wire::decode_stored_map(bytes.str(), read), Errc::ok);
  EXPECT_EQ(read, fixture_map());
  EXPECT_EQ(wire::encode_stored_map(read), bytes.str());
  std::string homes;
  for (const std::string& id : ids(40)) homes += std::to_string(home(read, id).value);
  EXPECT_EQ(homes, "2103260321301230423003210321034230123042");
  EXPECT_EQ(home(read, "hot\xff"), ShardId{5});
}

TEST(StoredMapTest, DamagedAndNewerOnesAreRefused) {
  const std::string bytes = wire::encode_stored_map(fixture_map());
  TypeMap read;
  for (std::size_t size = 0; size < bytes.size(); ++size)
    EXPECT_NE(wire::decode_stored_map(bytes.substr(0, size), read), Errc::ok) << size;
  std::string newer = bytes;
  newer[1] = 2;
  EXPECT_EQ(wire::decode_stored_map(newer, read), Errc::version_mismatch);
  TypeMap orphan = fixture_map();
  orphan.map.cuts.erase(orphan.map.cuts.begin());
  EXPECT_EQ(wire::decode_stored_map(wire::encode_stored_map(orphan), read), Errc::malformed);
}

}  // namespace
}  // namespace shardbus::coordinator
