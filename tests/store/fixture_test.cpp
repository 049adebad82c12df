// Databases of every released schema version must open. fixtures/README.md says how to add one.
#include <gmock/gmock.h>

#include <future>

#include "shardbus/store_backup.hpp"
#include "store/caller.hpp"
#include "store/databases.hpp"
#include "store/indexed.hpp"

namespace shardbus::store::test {
namespace {

constexpr std::int64_t kYear2200 = 7'258'118'400'000;
constexpr const char* kFixtureView = R"({"items":3})";

std::string slot_id(char slot) {
  return "\xffsl1" + std::string(14, slot);
}

void write_fixture(Caller node) {
  node.type = "counter";
  const Fence counters = node.own(0);
  node.commit({{counters, {{"alice", 0, 3, state_at(3, "\x03")}, put("bob", 1, "\xcd\x03\xe8")}}});
  node.release(counters);
  node.type = "cart";
  const Fence carts = node.own(7);
  const OutboxMessage message{5, "stock", "apples", "take", "\x80", "\x02", 1'700'000'000'000};
  EntityWrite retried = put("erased", 1, "v");
  for (const char slot : {'a', 'b', 'c', 'd'})
    retried.operations.push_back({slot_id(slot), 42, Errc::ok, "logged", 60'000});
  node.write(carts, retried);
  const EntityWrite everything{.id = "\0\xff"s,
                               .revision = 3,
                               .state = state_at(2, "snapshot"),
                               .events = {{1, 1, "one"}, {2, 1, "two"}, {3, 2, "three"}},
                               .operations = {{"op", 42, Errc::ok, "reply"}},
                               .outbox = {message},
                               .reminders = {{"expire", kYear2200, 1000, "clear", "\xc0"}},
                               .dead_letters = {{message, Errc::no_such_method, "no take"}},
                               .view = kFixtureView};
  node.commit({{carts, {everything, erase_at("erased", 2)}, true}});
  node.store->remember_store()->write({{"cart", 7, "\0\xff"s}}).check();
  node.repartition({"cart", "", 2, 4, "map"});
  build_index(node, fixture_index());
}

void check_fixture(const std::string& url) {
  Caller node{open_url(url), 2, "counter"};
  EXPECT_EQ(node.state("alice") + node.state("bob"), "\x03\xcd\x03\xe8");
  node.type = "cart";
  const std::string id = "\0\xff"s;
  const StoredEntity entity = node.load(id);
  EXPECT_EQ(node.state(id), "snapshot");
  EXPECT_EQ(entity.events.at(0).data, "three");
  EXPECT_EQ(entity.events.at(0).version, 2);
  EXPECT_EQ(entity.outbox.at(0).id, "apples");
  EXPECT_EQ(entity.reminders.at(0).due_ms, kYear2200);
  EXPECT_EQ(node.operation(id, "op").reply, "reply");
  EXPECT_EQ(node.due({"cart", {7}}).at(0), id);
  EXPECT_EQ(node.store->remember_store()->load("cart", 7, 8).value().at(0).id, id);
  EXPECT_EQ(node.load("erased").revision, 2);
  const Fence fence = node.own(7);
  EXPECT_EQ(fence.epoch, 2);
  EntityWrite write = append(id, 4, "four");
  write.dead_letters = {{{6}}};
  EXPECT_EQ(node.write(fence, write), Outcome::committed);
  EXPECT_EQ(node.events(id).size(), 4);
  EXPECT_EQ(node.dead_letters().at(0).text, "no take");
  EXPECT_EQ(node.dead_letters().at(1).number, 2);
  EXPECT_TRUE(node.acquire({"new type"}).granted);
}

void check_version_2(const std::string& url) {
  const Caller node{open_url(url), 2};
  EXPECT_EQ(node.store->describe().partitions.at(0).map, "map");
  EXPECT_EQ(node.acquire({"cart", 2 + kFamilyStride}).partition.version, 4);
}

void adopt(const std::string& url, std::uint32_t version) {
  const std::uint32_t with_views = url.starts_with("sqlite") ? 3 : 4;
  const std::uint32_t with_indexes = url.starts_with("sqlite") ? 4 : 7;
  const std::uint32_t newest = url.starts_with("sqlite") ? 5 : 7;
  {
    const Caller tool{open_store({.url = url}, "shardbus", StoreAccess::read_only).value()};
    EXPECT_EQ(tool.store->describe().schema, version);
    EXPECT_EQ(tool.state("\0\xff"s), "snapshot");
    EXPECT_EQ(tool.summary().size(), 2);
    EXPECT_EQ(tool.load("\0\xff"s).view, version >= with_views ? kFixtureView : "");
    EXPECT_EQ(indexed_ids(tool).value_or(Ids()), version >= with_indexes ? Ids{"\0\xff"s} : Ids());
  }
  check_fixture(url);
  if (version >= 2) check_version_2(url);
  if (version >= 5) {
    EXPECT_EQ((Caller{open_url(url), 2}.operation("erased", slot_id('d')).reply), "logged");
  }
  EXPECT_EQ(open_url(url)->describe().schema, newest);
}

std::string load_postgresql(std::uint32_t version) {
  std::string url = server("new_database");
  Psql{url}(
      read_file(SHARDBUS_TESTS "/store/fixtures/postgresql-v" + std::to_string(version) + ".sql"));
  return url;
}

class Fixtures : public testing::TestWithParam<std::uint32_t> {};
INSTANTIATE_TEST_SUITE_P(Versions, Fixtures, testing::Values(1, 2, 3, 4, 5));

TEST_P(Fixtures, MV44_SqliteIsAdopted) {
  const TemporaryFolder folder;
  write_file(folder / "old", read_file(SHARDBUS_TESTS "/store/fixtures/sqlite-v" +
                                       std::to_string(GetParam()) + ".db"));
  adopt("sqlite:" + folder / "old", GetParam());
  EXPECT_EQ(run_sqlite(folder / "old", "SELECT version FROM meta"),
            std::to_string(std::min(GetParam(), 4U)))
      << "an older release opens the file until it has a map, a view or an index";
  open_url("sqlite:" + folder / "new");
  const std::string schema =
      "SELECT group_concat(sql) FROM (SELECT * FROM sqlite_master ORDER BY 2)";
  EXPECT_EQ(run_sqlite(folder / "old", schema), run_sqlite(folder / "new", schema))
      << "a changed schema needs a new version and a migration";
}

class ServerFixtures : public testing::TestWithParam<std::uint32_t> {};
INSTANTIATE_TEST_SUITE_P(Versions, ServerFixtures, testing::Values(1, 2, 3, 4, 5, 6, 7));

TEST_P(ServerFixtures, MV44_PostgresqlIsAdopted) {
  const std::string url = load_postgresql(GetParam());
  const Psql sql(url);
  // Another test may have promoted this server, which would make the epochs jump.
  if (GetParam() >= 3) sql("UPDATE shardbus.history SET timeline = shardbus.timeline()");
  adopt(url, GetParam());
  const std::string schema =
      "SELECT string_agg(line, E'\\n' ORDER BY line) FROM ("
      "SELECT proname || ' ' || md5(pg_get_functiondef(oid)) FROM pg_proc "
      "WHERE pronamespace = 'shardbus'::regnamespace UNION ALL "
      "SELECT concat_ws(' ', relname, attname, atttypid) FROM pg_class c, pg_attribute "
      "WHERE attrelid = c.oid AND relnamespace = 'shardbus'::regnamespace) lines (line)";
  const std::string adopted = sql(schema);
  sql("SET client_min_messages = error; DROP SCHEMA shardbus CASCADE");
  open_url(url);
  EXPECT_EQ(adopted, sql(schema)) << "a changed schema needs a new version and a migration";
}

TEST(Fixture, NodesMigrateTogetherBesideOnesOfVersion1) {
  const std::string url = load_postgresql(1);
  const Psql old_node(url);
  const auto old_acquire = [&](const std::string& shard) {
    old_node("CALL shardbus.acquire(9000, 9, 'old', 1, 3600000, '{\"(2," + shard +
             ",0,0,\\\"\\\")\"}', NULL, NULL)");
    return old_node("SELECT epoch FROM shardbus.leases WHERE type = 2 AND shard = " + shard);
  };
  ASSERT_EQ(old_acquire("1"), "1");
  const Psql writer(url);  // The migration waits for no commit.
  writer(
      "BEGIN; LOCK shardbus.meta, shardbus.types, shardbus.leases, shardbus.entities, "
      "shardbus.writers IN ROW EXCLUSIVE MODE");
  std::vector<std::future<std::shared_ptr<Store>>> opening(6);
  for (auto& one : opening) one = std::async(std::launch::async, [&] { return open_url(url); });
  for (auto& one : opening) EXPECT_EQ(one.get()->describe().schema, 7);
  writer("COMMIT");

  EXPECT_EQ(old_node("SELECT max(version) FROM shardbus.meta"), "1");
  EXPECT_EQ(old_acquire("1"), "2");
  const Caller node{open_url(url)};
  EXPECT_EQ(node.acquire({"cart", 1}).holder.name, "old");
  EXPECT_EQ(node.repartition({"cart", "", 2, 1, "map"}, {2}), Outcome::committed);
  EXPECT_EQ(old_acquire("2"), "0") << "it does not know the family's map";
  EXPECT_EQ(old_acquire("3"), "1");
}

TEST(Fixture, AWriteOfAnOlderNodeRemovesTheView) {
  const std::string url = server("new_database");
  Caller node{open_url(url)};
  const Fence fence = node.own(0);
  for (const char* id : {"a", "b", "c", "d"}) node.write(fence, with_view(put(id, 1, "v"), "{}"));
  const Psql old_node(url);
  const std::string epoch = std::to_string(fence.epoch);
  const std::string fences = R"('{"(0,1,0,)" + epoch + ")\"}'";
  old_node("CALL shardbus.commit_one(9000, 'shardbus', 9, 1, 1, 1, 0, " + epoch +
           ", 'a', 1, 2, 1, NULL, 'w', NULL, NULL, 0, 0, '', NULL)");
  old_node("CALL shardbus.commit(9000, 'shardbus', 9, 2, 1, " + fences +
           ", NULL, '{\"(0,1,b,1,2,1,2,1,,)\"}', '{\"(0,1,d,1,,,,,,)\"}', NULL, NULL, NULL, NULL, "
           "NULL, NULL, NULL, NULL, NULL, NULL)");
  old_node("CALL shardbus.commit(9000, 'shardbus', 9, 3, 1, " + fences +
           ", NULL, NULL, NULL, NULL, '{\"(0,1,c,2,1,1,,e)\"}', NULL, NULL, NULL, NULL, NULL, "
           "NULL, NULL, 0, 1, NULL)");
  EXPECT_THAT(node.scan(), testing::ElementsAre("d{}"));
}

TEST(Fixture, ABackupOfFormat2IsRestored) {
  const TemporaryFolder folder;
  for (const std::string& url : {"sqlite:" + folder / "new", server("new_database")}) {
    const StoreOptions options{.url = url, .timeout = 60s};
    EXPECT_EQ(restore_store(SHARDBUS_TESTS "/store/fixtures/backup-v2.sbb", options).value().format,
              2);
    EXPECT_THAT(Caller{open_url(url)}.scan(), testing::ElementsAre("\0\xff"s + kFixtureView));
  }
}

TEST(Fixture, CanBeWrittenByThisRelease) {
  const TemporaryFolder folder;
  const std::string url = "sqlite:" + folder / "new";
  write_fixture({open_url(url)});
  adopt(url, 5);
  if (const char* kept = std::getenv("SHARDBUS_WRITE_FIXTURE")) write_fixture({open_url(kept)});
}

}  // namespace
}  // namespace shardbus::store::test
