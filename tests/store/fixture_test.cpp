// Databases of every released schema version must open. fixtures/README.md says how to add one.
#include <gmock/gmock.h>

#include "store/caller.hpp"
#include "store/databases.hpp"

namespace shardbus::store::test {
namespace {

constexpr std::int64_t kYear2200 = 7'258'118'400'000;

void write_fixture(Caller node) {
  node.type = "counter";
  const Fence counters = node.own(0);
  node.commit({{counters, {{"alice", 0, 3, state_at(3, "\x03")}, put("bob", 1, "\xcd\x03\xe8")}}});
  node.release(counters);
  node.type = "cart";
  const Fence carts = node.own(7);
  const OutboxMessage message{5, "stock", "apples", "take", "\x80", "\x02", 1'700'000'000'000};
  node.write(carts, put("erased", 1, "v"));
  const EntityWrite everything{.id = "\0\xff"s,
                               .revision = 3,
                               .state = state_at(2, "snapshot"),
                               .events = {{1, 1, "one"}, {2, 1, "two"}, {3, 2, "three"}},
                               .operations = {{"op", 42, Errc::ok, "reply"}},
                               .outbox = {message},
                               .reminders = {{"expire", kYear2200, 1000, "clear", "\xc0"}},
                               .dead_letters = {{message, Errc::no_such_method, "no take"}}};
  node.commit({{carts, {everything, erase_at("erased", 2)}, true}});
  node.store->remember_store()->write({{"cart", 7, "\0\xff"s}}).check();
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

TEST(Fixture, MV44_SqliteVersion1IsAdopted) {
  const TemporaryFolder folder;
  write_file(folder / "old", read_file(SHARDBUS_STORE_TESTS "/fixtures/sqlite-v1.db"));
  check_fixture("sqlite:" + folder / "old");
  open_url("sqlite:" + folder / "new");
  const std::string schema =
      "SELECT group_concat(sql) FROM (SELECT * FROM sqlite_master ORDER BY 2)";
  EXPECT_EQ(run_sqlite(folder / "old", schema), run_sqlite(folder / "new", schema))
      << "a changed schema needs a new version and a migration";
}

TEST(Fixture, MV44_PostgresqlVersion1IsAdopted) {
  const std::string url = server("new_database");
  const Psql sql(url);
  sql(read_file(SHARDBUS_STORE_TESTS "/fixtures/postgresql-v1.sql"));
  check_fixture(url);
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

TEST(Fixture, CanBeWrittenByThisRelease) {
  const TemporaryFolder folder;
  const std::string url = "sqlite:" + folder / "new";
  write_fixture({open_url(url)});
  check_fixture(url);
  if (const char* kept = std::getenv("SHARDBUS_WRITE_FIXTURE")) write_fixture({open_url(kept)});
}

}  // namespace
}  // namespace shardbus::store::test
