// Faults of the server, its settings and the network.
#include <gmock/gmock.h>

#include "store/call_queue.hpp"
#include "store/caller.hpp"
#include "store/databases.hpp"
#include "store/proxy.hpp"

namespace shardbus::store::test {
namespace {

using testing::HasSubstr;
using testing::Not;

class Postgresql : public testing::Test {
 public:
  using enum Outcome;

  void SetUp() override { sql("SET client_min_messages = error; " + wipe); }
  void TearDown() override {
    server("resume");
    Psql(server("start"))("ALTER DATABASE postgres RESET ALL");
  }

  [[nodiscard]] std::string url_as(const std::string& user) const {
    return "postgresql://" + user + url.substr(url.find('@'));
  }
  [[nodiscard]] std::string url_through(const Proxy& proxy) const {
    return url.substr(0, url.rfind(':') + 1) + std::to_string(proxy.port()) + "/postgres";
  }
  void wait_until_blocked(int calls) const {
    eventually(
        [&] { return std::stoi(sql("SELECT count(*) FROM pg_locks WHERE NOT granted")) == calls; });
  }
  // Commits that write an entity then stop after their lease check, until ROLLBACK.
  void stall_commits() const { sql("BEGIN; LOCK shardbus.entities IN SHARE MODE"); }
  static Outcomes retry(const Caller& node, const std::shared_ptr<const Commit>& commit) {
    Pending<Outcomes> attempt;
    eventually([&] { return (attempt = node.send(commit)).status().ok(); });
    return attempt.get();
  }

  const std::string wipe = "DROP SCHEMA IF EXISTS shardbus CASCADE";
  std::string url = server("start");
  Psql sql{url};
};

TEST_F(Postgresql, MV39_MV40_ATransferWaitsForACommitButRenewalsDoNot) {
  Caller a{open_store({.url = url, .connections = 2, .timeout = 60s}, "shardbus").value()};
  const Caller b{open_url(url), 2};
  const Fence idle = a.own(0);
  const Fence busy = a.own(1);
  a.write(busy, put("y", 1, "snapshot"));
  stall_commits();
  auto commit = a.send(a.next({{busy, {put("x", 1, "v"), {"y", 1, 1, State{}}}}}));
  wait_until_blocked(1);
  EXPECT_EQ(a.renew({idle, busy}, 2h), Outcomes(2, committed));
  auto transfer = b.start_acquire({{"cart", 0, "", a.key}, {"cart", 1, "", a.key}});
  wait_until_blocked(2);
  EXPECT_EQ(a.renew({idle, busy}, 3h), Outcomes(2, committed));
  EXPECT_EQ(b.own(2).epoch, 1);
  EXPECT_FALSE(transfer.ready());
  sql("ROLLBACK");
  EXPECT_EQ(transfer.get().results.at(1).epoch, 2);
  EXPECT_EQ(b.state("x") + b.state("y"), "v(none)");
  EXPECT_EQ(commit.get(), Outcomes{committed});
}

TEST_F(Postgresql, ALeaseThatRenewalsLeaveOutExpiresForGood) {
  Caller a{open_url(url)};
  const auto set_clock = [this](int ms) {
    sql("CREATE OR REPLACE FUNCTION shardbus.now_ms() RETURNS bigint LANGUAGE sql AS 'SELECT " +
        std::to_string(ms) + "'");
  };
  set_clock(1000);
  const Fence kept = a.own(0, 0, 1s), left = a.own(1, 0, 1s);
  EXPECT_EQ(a.renew({kept, left}, 2s), Outcomes(2, committed));
  set_clock(2500);
  EXPECT_EQ(a.renew({kept}, 2s), Outcomes{committed});
  EXPECT_EQ(a.check(left), committed);
  set_clock(3500);
  EXPECT_EQ(a.renew({kept, left}, 2s), (Outcomes{committed, stale}));
  const Caller b{a.store, 2};
  EXPECT_FALSE(b.acquire({"cart", 0}).granted);
  EXPECT_TRUE(b.acquire({"cart", 1}).granted);
}

TEST_F(Postgresql, ANewLayoutWaitsForCommitsOfAnyOldShard) {
  Caller a{open_url(url)};
  const Fence fence = a.own(5);
  a.write(fence, put("x", 1, "old"));
  stall_commits();
  auto commit = a.start_write(fence, put("x", 2, "v"));
  wait_until_blocked(1);
  Psql{url}("UPDATE shardbus.leases SET expires_ms = 1");
  auto change = a.start_acquire({{"cart", 0, "new"}});
  wait_until_blocked(2);
  sql("ROLLBACK");
  EXPECT_TRUE(change.get().results.at(0).granted);
  EXPECT_EQ(a.state("x"), "v");
}

TEST_F(Postgresql, ARepartitionWaitsForACommitUnderAnExpiredLease) {
  Caller a{open_url(url)};
  const Caller b{open_url(url), 2};
  const Fence other = a.own(6);
  const Fence fence = a.own(5);
  stall_commits();
  auto commit = a.start_write(fence, put("x", 1, "v"));
  wait_until_blocked(1);
  Psql{url}("UPDATE shardbus.leases SET expires_ms = 1 WHERE shard = 5");
  auto change = b.start_repartition({"cart", "", 5, 1, "map"}, {5});
  wait_until_blocked(2);
  EXPECT_EQ(a.renew({other}), Outcomes{committed});
  EXPECT_EQ(b.own(7).epoch, 1);
  sql("ROLLBACK");
  EXPECT_EQ(change.get(), committed);
  EXPECT_EQ(b.state("x"), "v");
}

TEST_F(Postgresql, AReplacementWaitsForACommitAndThenComparesTheMap) {
  sql("ALTER DATABASE postgres SET default_transaction_isolation = serializable");
  Caller a{open_url(url)};
  const Caller b{open_url(url), 2};
  for (const std::uint32_t root : {5, 6}) {
    const Fence fence = a.own(root);
    stall_commits();
    auto commit = a.start_write(fence, put(std::to_string(root), 1, "v"));
    wait_until_blocked(1);
    Psql{url}("UPDATE shardbus.leases SET expires_ms = 1 WHERE shard = " + std::to_string(root));
    auto change = b.start_replacing({}, {"cart", "", root, 2, "map"}, {root});
    wait_until_blocked(2);
    EXPECT_EQ(b.own(root + 2).epoch, 1);
    if (root == 6) {
      EXPECT_EQ(a.repartition({"cart", "", root, 1, "meanwhile"}, {}), committed);
    }
    sql("ROLLBACK");
    EXPECT_EQ(change.get(), root == 6 ? conflict : committed);
    EXPECT_EQ(b.state(std::to_string(root)), "v");
  }
}

TEST_F(Postgresql, AReplacementChecksTheRunOfTheServerInItsOwnTransaction) {
  const Caller a{open_url(url)};
  sql(R"(CREATE OR REPLACE FUNCTION shardbus.require_run(p_run bigint) RETURNS bigint
         LANGUAGE plpgsql AS $$ BEGIN
           IF current_query() LIKE '%repartition%' THEN RAISE USING ERRCODE = 'SB003'; END IF;
           RETURN 0;
         END $$)");
  EXPECT_THAT(a.start_replacing({}, {"cart", "", 5, 1, "map"}).status().text(), HasSubstr("SB003"));
  EXPECT_EQ(sql("SELECT count(*) FROM shardbus.partitions"), "0");
}

TEST_F(Postgresql, AReplacementNeedsNoRightToWriteRoutines) {
  sql("DROP USER IF EXISTS plain; CREATE USER plain PASSWORD 'p';"
      "CREATE SCHEMA shardbus AUTHORIZATION plain");
  const Caller a{open_url(url_as("plain:p"))};
  sql("REVOKE USAGE ON LANGUAGE plpgsql FROM PUBLIC");
  auto change = a.start_replacing({}, {"cart", "", 5, 1, "map"}, {5});
  const Status status = change.status();
  sql("GRANT USAGE ON LANGUAGE plpgsql TO PUBLIC");
  ASSERT_TRUE(status.ok()) << status.message();
  EXPECT_EQ(change.get(), committed);
}

TEST_F(Postgresql, ARepartitionRefusesACommitThatHasOnlyReadTheClock) {
  Caller a{open_url(url)};
  const Fence fence = a.own(5);
  sql("UPDATE shardbus.leases SET expires_ms = shardbus.now_ms() - 1");
  EXPECT_EQ(a.repartition({"cart", "", 5, 1, "map"}, {5}), committed);
  sql("CREATE OR REPLACE FUNCTION shardbus.now_ms() RETURNS bigint LANGUAGE sql AS 'SELECT 1'");
  EXPECT_EQ(a.write(fence, put("x", 1, "late")), stale);
}

TEST_F(Postgresql, AnAcquisitionThatWaitedForARepartitionSeesItsMap) {
  const Caller a{open_url(url)};
  const Caller b{open_url(url), 2};
  sql("BEGIN; LOCK shardbus.partitions IN SHARE MODE");
  auto change = a.start_repartition({"cart", "", 5, 1, "map"}, {5});
  wait_until_blocked(1);
  auto lease = b.start_acquire({{"cart", 5}});
  wait_until_blocked(2);
  sql("ROLLBACK");
  EXPECT_EQ(change.get(), committed);
  EXPECT_FALSE(lease.get().results.at(0).granted);
}

TEST_F(Postgresql, ServerDefaultsWeakenNeitherFencingNorDurability) {
  sql("ALTER DATABASE postgres SET default_transaction_isolation = serializable;"
      "ALTER DATABASE postgres SET synchronous_commit = off;"
      "ALTER DATABASE postgres SET standard_conforming_strings = off;"
      "ALTER DATABASE postgres SET search_path = ''");
  Caller a{open_url(url)};
  sql("ALTER TABLE shardbus.entities ADD sync text DEFAULT current_setting('synchronous_commit')");
  const Fence fence = a.own(0);
  EXPECT_EQ(a.commit({{fence, {put("x", 1, "v")}}, {a.own(1), {put("y", 9, "")}}}),
            (Outcomes{committed, conflict}));
  EXPECT_EQ(sql("SELECT sync FROM shardbus.entities"), "on");
  sql("BEGIN; UPDATE shardbus.leases SET epoch = 2");
  auto commit = a.start_write(fence, put("x", 2, "late"));
  wait_until_blocked(1);
  sql("COMMIT");
  EXPECT_EQ(commit.get(), Outcomes{stale});
}

TEST_F(Postgresql, AClientPausedWhileSendingHoldsNoLock) {
  for (const std::uint64_t revision : {1, 2}) {  // the general commit, then its shortcut
    Proxy proxy(sql.port());
    Caller a{open_url(url_through(proxy), 600s), 1, "cart", revision};
    const Caller b{open_url(url), 2};
    const Fence fence = a.own(0, b.key);
    proxy.set(Proxy::Mode::hold_sync);
    auto commit = a.start_write(fence, put("x", revision, Proxy::kMark));
    eventually([&] { return b.load("x").revision == revision; });
    EXPECT_EQ(b.own(0, a.key).epoch, fence.epoch + 1);
    EXPECT_FALSE(commit.ready());
    a.store = nullptr;
    EXPECT_EQ(commit.status().code(), Errc::unknown_outcome);
  }
}

TEST_F(Postgresql, MV41_ACommitWhoseReplyWasLostIsRecognised) {
  Proxy proxy(sql.port());
  Caller a{open_url(url_through(proxy))};
  const auto commit = a.next({{a.own(0), {append("x", 1, Proxy::kMark)}}});
  proxy.set(Proxy::Mode::cut_reply);
  EXPECT_EQ(a.send(commit).status().code(), Errc::unknown_outcome);
  EXPECT_EQ(sql("SELECT count(*) FROM shardbus.events"), "1");
  proxy.set(Proxy::Mode::forward);
  EXPECT_EQ(a.send(commit).get(), Outcomes{committed});
  EXPECT_EQ(a.events("x").size(), 1);
}

TEST_F(Postgresql, MV42_AKilledServerFailsTheRunningCallAndThePoolReconnects) {
  Caller a{open_url(url)};
  const Caller idle{open_store({.url = url}, "shardbus", StoreAccess::read_only).value()};
  const Fence fence = a.own(0);
  a.write(fence, put("x", 1, "acknowledged"));
  stall_commits();
  const auto commit = a.next({{fence, {put("x", 2, "running")}}});
  auto running = a.send(commit);
  wait_until_blocked(1);
  server("kill");
  EXPECT_EQ(running.status().code(), Errc::unknown_outcome);
  EXPECT_EQ(a.send(commit).status().code(), Errc::store_unavailable);
  EXPECT_FALSE(a.store->health().available);
  EXPECT_EQ(open_error(url).code(), Errc::store_unavailable);
  server("start");
  EXPECT_EQ(idle.state("x"), "acknowledged");
  eventually([&] { return a.store->health().available; });
  EXPECT_EQ(a.send(commit).get(), Outcomes{committed});
}

TEST_F(Postgresql, AFrozenServerTimesOutAndOpensTheBreaker) {
  const Fence fence = Caller{open_url(url)}.own(0);
  Caller a{open_impatient(url, 300ms)};
  server("pause");
  const auto commit = a.next({{fence, {append("x", 1, "e")}}});
  EXPECT_THAT(a.send(commit).status().text(), HasSubstr("no answer"));
  eventually([&] { return !a.probe() && !a.store->health().available; });
  server("resume");
  EXPECT_EQ(retry(a, commit), Outcomes{committed});
  EXPECT_EQ(sql("SELECT count(*) FROM shardbus.events"), "1");
}

TEST_F(Postgresql, InABlackHoleTheQueueIsBoundedAndClosingDoesNotWait) {
  Proxy proxy(sql.port());
  Caller a{open_url(url_through(proxy), 600s)};
  const auto ids = a.store->remember_store();
  proxy.set(Proxy::Mode::black_hole);
  std::vector<Pending<std::vector<StoredEntity>>> calls(CallQueue::kCallsMax + 10);
  for (auto& call : calls) call = a.start_load({{"cart", "x"}});
  EXPECT_LE(a.store->health().queued, CallQueue::kCallsMax);
  a.store = nullptr;
  for (auto& call : calls) ASSERT_EQ(call.status().code(), Errc::store_unavailable);
  EXPECT_EQ(ids->write({{"cart", 0, "x"}}).code(), Errc::store_unavailable);
}

TEST_F(Postgresql, AnAbandonedCallStopsWaitingOnTheServer) {
  const Fence fence = Caller{open_url(url)}.own(0);
  Caller a{open_impatient(url, 200ms)};
  stall_commits();
  EXPECT_FALSE(a.start_write(fence, put("x", 1, "v")).status().ok());
  wait_until_blocked(0);
}

TEST_F(Postgresql, AWipedOrNewerDatabaseIsRefused) {
  const Caller a{open_url(url)};
  sql("UPDATE shardbus.meta SET version = 3");
  EXPECT_EQ(open_error(url).code(), Errc::version_mismatch);
  EXPECT_THAT(a.start_acquire({}).status().text(), HasSubstr("schema version 3"));
  sql("UPDATE shardbus.meta SET version = 1");
  eventually([&] { return a.probe().ok(); });
  sql(wipe);
  EXPECT_EQ(open_error(url, StoreAccess::read_only).code(), Errc::store_unavailable);
  EXPECT_NE(open_url(url)->describe().identity, a.store->describe().identity);
  EXPECT_FALSE(a.probe().ok());
  EXPECT_THAT(a.probe().text(), HasSubstr("no longer the database"));
}

TEST_F(Postgresql, AStandbyServesOnlyTools) {
  Caller a{open_url(url)};
  const Fence fence = a.own(0);
  server("become_standby");
  eventually([&] {  // The breaker may still hold an error from the restart.
    const Status check = a.send(a.next({{fence}})).status();
    EXPECT_FALSE(check.ok());
    return check.text().find("read-only") != std::string::npos;
  });
  EXPECT_THAT(open_error(url + "?target_session_attrs=any").text(), HasSubstr("read-only"));
  const Caller tool{open_store({.url = url}, "shardbus", StoreAccess::read_only).value()};
  EXPECT_EQ(tool.summary().at(0).leases, 1);
  Psql{url}("SELECT pg_promote()");
  EXPECT_EQ(retry(a, a.next({{fence, {put("x", 1, "v")}}})), Outcomes{committed});
}

TEST_F(Postgresql, WrongCredentialsAreNamedWithoutThePassword) {
  const Status wrong = open_error(url_as("postgres:hunter2"));
  EXPECT_EQ(wrong.code(), Errc::not_authorised);
  EXPECT_THAT(wrong.text(), Not(HasSubstr("hunter2")));
  EXPECT_THAT(open_error(url + "_typo").text(), HasSubstr("does not exist"));
  sql("DROP USER IF EXISTS guest; CREATE USER guest PASSWORD 'p@ss/'");
  EXPECT_EQ(open_error(url_as("guest:p%40ss%2F")).code(), Errc::not_authorised);
  sql("CREATE SCHEMA shardbus AUTHORIZATION guest");
  EXPECT_EQ(open_url(url_as("guest:p%40ss%2F"))->describe().location, url_as("guest:***"));
}

TEST_F(Postgresql, ThePoolMakesDoWithTheConnectionsItGets) {
  sql("DROP USER IF EXISTS thrifty; CREATE USER thrifty PASSWORD 'p' CONNECTION LIMIT 1;"
      "CREATE SCHEMA shardbus AUTHORIZATION thrifty");
  Caller a{open_url(url_as("thrifty:p"))};
  const Fence fence = a.own(0);
  stall_commits();
  auto commit = a.start_write(fence, put("x", 1, "v"));
  wait_until_blocked(1);
  auto load = a.start_load({{"cart", "x"}});
  eventually([&] { return !a.store->health().last_error.empty(); });
  EXPECT_TRUE(a.store->health().available);
  sql("ROLLBACK");
  EXPECT_EQ(load.get().at(0).revision, 1);
}

TEST_F(Postgresql, ARenewalGetsTheOnlyConnectionBeforeOtherCalls) {
  sql("DROP USER IF EXISTS sparing; CREATE USER sparing PASSWORD 'p' CONNECTION LIMIT 1;"
      "CREATE SCHEMA shardbus AUTHORIZATION sparing");
  Caller a{open_store({.url = url_as("sparing:p"), .timeout = 60s}, "shardbus").value()};
  const Fence fence = a.own(0);
  const Psql other{url};
  other("BEGIN; LOCK shardbus.partitions");  // an acquisition would keep the connection
  stall_commits();
  auto commit = a.start_write(fence, put("x", 1, "v"));
  wait_until_blocked(1);
  auto acquisition = a.start_acquire({{"cart", 1}});
  auto renewal = a.call<Store::Timed<Outcome>>(&Store::renew, milliseconds(1h), std::vector{fence});
  eventually(
      [&] { return a.store->health().queued == 0 && !a.store->health().last_error.empty(); });
  sql("ROLLBACK");
  EXPECT_EQ(renewal.get().results, Outcomes{committed});
  other("ROLLBACK");
  EXPECT_TRUE(acquisition.get().results.at(0).granted);
}

// Takes all shards from its neighbour, counts in each, and sometimes releases them.
std::uint64_t contend(Caller node, std::uint64_t neighbour) {
  std::uint64_t added = 0;
  for (std::uint32_t round = 0; round < 25; ++round) {
    std::vector<LeaseRequest> requests(6, {"cart", 0, "", neighbour});
    for (std::uint32_t i = 0; i < 6; ++i) requests[i].shard = node.key % 2 == 0 ? i : 5 - i;
    const auto leases = node.start_acquire(requests).get().results;
    std::vector<Fence> fences;
    std::vector<ShardCommit> shards;
    for (std::size_t i = 0; i < leases.size(); ++i) {
      if (!leases[i].granted) continue;
      const std::string id = std::to_string(requests[i].shard);
      fences.push_back({"cart", requests[i].shard, leases[i].epoch});
      shards.push_back({fences.back(), {append(id, node.load(id).revision + 1, "")}, i % 3 == 0});
    }
    auto commit = node.send(node.next(shards));
    node.renew(fences);
    for (const Outcome outcome : commit.get()) {
      EXPECT_NE(outcome, Outcome::conflict) << "an old owner wrote after the recovery";
      added += outcome == Outcome::committed ? 1 : 0;
    }
  }
  return added;
}

TEST_F(Postgresql, NodesStartTogetherAndContendWithoutDeadlock) {
  std::atomic<std::uint64_t> added = 0;
  std::vector<std::thread> nodes;
  for (std::uint64_t key = 1; key <= 4; ++key) {
    nodes.emplace_back([&, key] {
      EXPECT_NO_THROW(added += contend({open_url(url), key}, key % 4 + 1));
    });
  }
  for (std::thread& node : nodes) node.join();
  EXPECT_GT(added, 0);
  EXPECT_EQ(sql("SELECT count(*) FROM shardbus.events"), std::to_string(added));
}

TEST_F(Postgresql, ACheckNeitherLocksNorWrites) {
  Caller a{open_url(url)};
  const Fence fence = a.own(0);
  sql("BEGIN; LOCK shardbus.leases, shardbus.writers IN EXCLUSIVE MODE");
  EXPECT_EQ(a.check(fence), committed);
}

TEST_F(Postgresql, ADamagedRecordFailsItsEntityAlone) {
  Caller a{open_url(url)};
  a.commit({{a.own(0), {put("x", 1, "v"), append("y", 1, "e"), put("z", 1, "v")}}});
  sql("UPDATE shardbus.entities SET state = 'w' WHERE id = 'x';"
      "UPDATE shardbus.events SET version = 0");
  const auto loaded = a.start_load({{"cart", "x"}, {"cart", "y"}, {"cart", "z"}}).get();
  EXPECT_EQ(loaded.at(0).fault.code(), Errc::store_corrupt);
  EXPECT_EQ(loaded.at(1).fault.code(), Errc::store_corrupt);
  EXPECT_TRUE(loaded.at(2).fault.ok());
  sql("UPDATE shardbus.entities SET checksum = NULL");
  EXPECT_EQ(a.state("x"), "w");
}

TEST_F(Postgresql, PlansMadeOnTinyTablesReadOnlyTheRowsTheyNeed) {
  Caller a{open_url(url)};
  const auto use = [&a](std::uint32_t shard) {
    const Fence fence = a.own(shard);
    const std::string id = std::to_string(shard);
    a.write(fence, append(id, 1, ""));
    a.write(fence, {id, 1, 2, {}, 1, {{2}}, {{"op"}}, {1}, {{2}}, {"r"}, {{"s", 9}}});
    a.write(fence, put(id, 3, ""));
    a.renew({fence});
    a.check(fence);
    a.load(id);
    a.operation(id, "op");
    a.due({"cart", {shard}, 0, id, 1});
    a.commit({{fence, {{id, 3, 3}}, true}});
  };
  use(0);
  sql("ANALYZE shardbus.leases, shardbus.entities, shardbus.events, shardbus.operations, "
      "shardbus.outbox, shardbus.reminders");
  use(1);
  std::vector<EntityWrite> writes;
  for (int i = 1; i <= 2000; ++i) {
    writes.push_back({std::to_string(-i), 0, 1, {}, 0, {{1}}, {{"o"}}, {}, {{1}}, {}, {{"s", 9}}});
  }
  a.commit({{a.own(0), writes}});
  sql("INSERT INTO shardbus.leases SELECT 1, generate_series(100, 2100)");
  use(5000);
  a.store = nullptr;  // A connection reports its statistics when it ends.
  eventually([&] {
    return sql("SELECT count(*) FROM pg_stat_activity WHERE application_name = 'shardbus'") == "0";
  });
  EXPECT_EQ(sql("SELECT string_agg(relname, ' ') FROM pg_stat_user_tables t "
                "WHERE relname <> 'types' AND 1000 < seq_tup_read + "
                "(SELECT sum(idx_tup_read) FROM pg_stat_user_indexes WHERE relid = t.relid)"),
            "");
}

TEST_F(Postgresql, FullSize_ASilentFirstHostIsSkipped) {
  Proxy proxy(sql.port());
  proxy.set(Proxy::Mode::black_hole);
  url.insert(url.find('@') + 1, "127.0.0.1:" + std::to_string(proxy.port()) + ",");
  Caller a{open_url(url, 1s)};
  const Fence fence = a.own(0);
  sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'shardbus'");
  EXPECT_EQ(retry(a, a.next({{fence, {put("x", 1, "v")}}})), Outcomes{committed});
}

}  // namespace
}  // namespace shardbus::store::test
