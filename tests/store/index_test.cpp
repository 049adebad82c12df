// An index stays true whoever writes the views, and whenever the builder runs.
#include <gmock/gmock.h>

#include "store/databases.hpp"
#include "store/indexed.hpp"

namespace shardbus::store::test {
namespace {

EntityWrite keyed_put(const std::string& id, std::uint64_t revision, std::string view) {
  KeyedView::append(view, {kTestIndex, KeyChange::reordered, view + id});
  return with_view(put(id, revision, "v"), view);
}

class Indexes : public testing::TestWithParam<std::string> {
 public:
  TemporaryFolder folder;
  std::string url = GetParam() == "sqlite" ? "sqlite:" + folder / "data" : server("new_database");
  Caller node{open_url(url)};
  Fence fence = node.own(0);

  [[nodiscard]] std::string count(const std::string& table) const {
    return GetParam() == "sqlite" ? run_sqlite(folder / "data", "SELECT count(*) FROM " + table)
                                  : Psql{url}("SELECT count(*) FROM shardbus." + table);
  }
};
INSTANTIATE_TEST_SUITE_P(Stores, Indexes, testing::Values("sqlite", "postgresql"));

TEST_P(Indexes, AWriterWithoutKeysLeavesEntriesThatAreRepaired) {
  node.commit({{fence, {keyed_put("a", 1, "{3}"), keyed_put("b", 1, "{2}")}}});
  EXPECT_EQ(count("index_rows"), "0");
  build_index(node, fixture_index());
  want_indexes(node, {});
  EXPECT_EQ(indexed_ids(node), (Ids{"b", "a"}));
  node.write(fence, keyed_put("a", 2, "{1}"));
  EXPECT_EQ(indexed_ids(node), (Ids{"a", "b"}));
  EXPECT_EQ(node.load("a").view, "{1}");
  node.write(fence, with_view(put("a", 3, "v"), "{9}"));
  node.commit({{fence, {keyed_put("c", 1, "{5}"), with_view(put("d", 1, "v"), "{0}")}}});
  EXPECT_EQ(read_entries(node, "{1}", "{2}").entries.size(), 0);
  EXPECT_EQ(read_entries(node, "", "\xff").entries.size(), 4);
  build_index(node, fixture_index());
  EXPECT_EQ(indexed_ids(node), (Ids{"d", "b", "c", "a"}));
  node.write(fence, with_view(erase_at("b", 2), ""));
  EXPECT_EQ(count("index_rows"), "3");
}

TEST_P(Indexes, OnlyANodeThatKnowsItsReleaseRemovesAnIndex) {
  node.write(fence, keyed_put("a", 1, "{1}"));
  build_index(node, fixture_index());
  WantedIndex other = fixture_index();
  other.id = 1;
  want_indexes(node, {{node.type, {4, {other}}}});
  eventually([&] { return count("index_rows") == "2"; });
  want_indexes(node, {{node.type, {4}}});
  eventually([&] { return count("indexes") == "1"; });
  EXPECT_EQ(indexed_ids(node), Ids{"a"});
  want_indexes(node, {{node.type, {6}}});
  eventually([&] { return count("indexes") == "0"; });
  EXPECT_EQ(count("index_rows"), "0");
  EXPECT_EQ(count("meta WHERE version > 3"), "0") << "an older release can open it again";
}

// The key function runs between the builder's reading and its writing.
TEST(IndexBuilding, NeverOverwritesWhatWasCommittedAfterItsRead) {
  const std::string url = server("new_database");
  Caller node{open_url(url)};
  const Fence fence = node.own(0);
  for (const char* id : {"a", "b", "c", "d"}) node.write(fence, with_view(put(id, 1, "v"), "{5}"));
  WantedIndex index = fixture_index();
  index.key_of = [&](std::string_view id, std::string_view json) {
    if (id == "a") node.write(fence, keyed_put("a", 2, "{6}"));
    if (id == "b") node.write(fence, with_view(erase_at("b", 2), ""));
    if (id == "c" && json == "{5}") node.write(fence, with_view(put("c", 2, "v"), "{1}"));
    if (id == "c" && json == "{1}") node.write(fence, with_view(put("c", 3, "v"), "{7}"));
    return fixture_index().key_of(id, json);
  };
  build_index(Caller{open_url(url)}, index);
  EXPECT_EQ(indexed_ids(node), (Ids{"d", "a", "c"}));
}

TEST(IndexBuilding, WaitsForAWriterThatHasNotSeenTheIndex) {
  const std::string url = server("new_database");
  Caller node{open_url(url)};
  node.own(0);
  const Psql writer(url), watcher(url);
  writer("BEGIN; INSERT INTO shardbus.view_rows SELECT type, 'late', '{}' FROM shardbus.types");
  want_indexes(node, {{node.type, {5, {fixture_index()}}}});
  eventually([&] { return watcher("SELECT count(*) FROM pg_locks WHERE NOT granted") != "0"; });
  writer("COMMIT");
  build_index(node, fixture_index());
  EXPECT_EQ(indexed_ids(node), Ids{"late"});
}

TEST(IndexBuilding, WaitsForNoWriterOfAnotherType) {
  const std::string url = server("new_database");
  Caller node{open_url(url)};
  node.write(node.own(0), keyed_put("a", 1, "{}"));
  const Psql writer(url);
  writer("BEGIN; INSERT INTO shardbus.view_rows VALUES (99, 'other', '{}')");
  build_index(node, fixture_index());
  EXPECT_EQ(indexed_ids(node), Ids{"a"});
}

}  // namespace
}  // namespace shardbus::store::test
