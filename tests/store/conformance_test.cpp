// The contract of Store, checked on every implementation.
#include <gmock/gmock.h>

#include "store/caller.hpp"
#include "store/databases.hpp"
#include "store/indexed.hpp"

namespace shardbus::store::test {
namespace {

using enum Outcome;

class Conformance : public testing::TestWithParam<std::string> {
 public:
  void SetUp() override { open(24h); }

  void open(milliseconds retention, milliseconds timeout = 60s) {
    static int clusters = 0;
    cluster = "cluster" + std::to_string(++clusters);
    options = {.url = "memory", .timeout = timeout, .operation_retention = retention};
    if (GetParam() == "sqlite") options.url = "sqlite:" + folder / cluster;
    if (GetParam() == "postgresql") options.url = server("start");
    a.store = open_store(options, cluster).value();
    b.store = GetParam() == "postgresql" ? open_store(options, cluster).value() : a.store;
  }

  // Whoever wins, the new owner recovers exactly what the old one was told is committed.
  void race_with_transfer(const std::function<EntityWrite(const std::string&)>& second_write) {
    for (std::uint32_t shard = 0; shard < 10; ++shard) {
      const std::string id = std::to_string(shard);
      const Fence fence = a.own(shard);
      a.write(fence, put(id, 1, "first"));
      auto in_flight = a.start_write(fence, second_write(id));
      b.own(shard, a.key);
      const std::string recovered = b.state(id);
      EXPECT_EQ(in_flight.get(), Outcomes{recovered == "first" ? stale : committed});
      EXPECT_EQ(b.state(id), recovered);
    }
  }

  void use_many_shards(std::uint32_t count) {
    std::vector<LeaseRequest> requests;
    std::vector<Fence> fences;
    std::vector<ShardCommit> shards;
    for (std::uint32_t shard = count; shard-- > 0;) {
      requests.push_back({"cart", shard});
      fences.push_back({"cart", shard, 1});
      shards.push_back({fences.back(), {put(std::to_string(shard), 1, "v")}, true});
    }
    EXPECT_EQ(a.start_acquire(requests).get().results.size(), count);
    EXPECT_EQ(b.start_acquire(requests).get().results.back().holder.key, a.key);
    EXPECT_EQ(a.renew(fences), Outcomes(count, committed));
    EXPECT_EQ(a.commit(shards), Outcomes(count, committed));
    EXPECT_EQ(a.renew(fences), Outcomes(count, stale));
    EXPECT_TRUE(b.acquire({"cart", 0, "another"}).granted);
    EXPECT_EQ(a.summary().at(0).entities, count);
  }

  void reopen() {
    if (GetParam() == "memory") return;
    a.store = b.store = nullptr;
    a.store = b.store = open_store(options, cluster).value();
  }

  TemporaryFolder folder;
  std::string cluster;
  StoreOptions options;
  Caller a{nullptr, 1};
  Caller b{nullptr, 2};
};

INSTANTIATE_TEST_SUITE_P(Stores, Conformance, testing::Values("memory", "sqlite", "postgresql"),
                         [](const auto& test) { return test.param; });

TEST_P(Conformance, AFenceIsStaleUnderAnotherOwner) {
  Fence fence = a.own(0);
  fence.owner = a.key;
  EXPECT_EQ(a.write(fence, put("x", 1, "v")), committed);
  fence.owner = b.key;
  EXPECT_EQ(b.write(fence, put("x", 2, "w")), stale);
  EXPECT_EQ(b.check(fence), stale);
  EXPECT_EQ(b.renew({fence}), Outcomes{stale});
}

TEST_P(Conformance, AppendsUnderFencedRevisionsStillConflict) {
  const Fence one = a.own(0), two = a.own(1);
  const auto append_to_both = [&](std::uint64_t x, std::uint64_t y) {
    const Commit commit{
        a.key, ++a.number, {{one, {append("x", x, "e")}}, {two, {append("y", y, "e")}}}, true};
    return a.send(std::make_shared<const Commit>(commit)).get();
  };
  for (std::uint64_t revision = 1; revision <= 3; ++revision)
    ASSERT_EQ(append_to_both(revision, revision), Outcomes(2, committed));
  EXPECT_EQ(a.load("x").revision, 3);
  EXPECT_EQ(append_to_both(3, 4), (Outcomes{conflict, committed}));
  EXPECT_EQ(a.write(one, put("x", 2, "old")), conflict);
  EXPECT_EQ(a.write(one, {"x", 3, 3, {}, 3}), committed);
  EXPECT_EQ(a.load("x").revision, 3);
}

TEST_P(Conformance, AnOperationCanExpireEarly) {
  const Fence fence = a.own(0);
  EntityWrite write = put("x", 1, "v");
  write.operations = {{.id = "usual"}, {.id = "brief", .keep_ms = 1}};
  ASSERT_EQ(a.write(fence, write), committed);
  eventually([&] { return a.check(fence) == committed && a.operation("x", "brief").id.empty(); });
  EXPECT_EQ(a.operation("x", "usual").id, "usual");
}

TEST_P(Conformance, DueEntitiesAreFoundHoweverTheyAreSpread) {
  ShardCommit own{a.own(0)}, other{a.own(1)};
  for (int n = 1000; n < 1400; ++n) {
    EntityWrite& write =
        (n % 5 == 0 ? other : own).writes.emplace_back(EntityWrite{std::to_string(n)});
    write.reminders = {{"a", n * 7919 % 400}, {"b", 500}};
    if (n % 97 == 0) write.outbox = {{1}, {2}};
  }
  ASSERT_EQ(a.commit({own, other}), Outcomes(2, committed));
  for (const std::int64_t until : {-1, 5, 60, 600}) {
    Ids expected, found;
    for (const EntityWrite& write : own.writes) {
      if (write.reminders[0].due_ms <= until || !write.outbox.empty()) expected.push_back(write.id);
    }
    for (DueQuery query{"cart", {0}, until, {}, 7};; query.after = found.back()) {
      const Ids page = a.due(query);
      found.insert(found.end(), page.begin(), page.end());
      if (page.size() < query.limit) break;
    }
    EXPECT_EQ(found, expected) << until;
  }
}

TEST_P(Conformance, MV26_AcquireRenewRelease) {
  const Fence fence = a.own(3);
  EXPECT_EQ(a.renew({{"cart", 4, 1}, fence, {"none", 3, 1}, {"cart", 3, 2}}),
            (Outcomes{stale, committed, stale, stale}));
  EXPECT_EQ(a.commit({{fence, {put("x", 1, "last")}, true}}), Outcomes{committed});
  EXPECT_EQ(a.renew({fence}), Outcomes{stale});
  EXPECT_EQ(a.check(fence), stale);
  EXPECT_EQ(a.write(fence, put("x", 2, "late")), stale);
  EXPECT_EQ(a.state("x"), "last");
}

TEST_P(Conformance, ALargeRenewalFindsEachLostLease) {
  std::vector<LeaseRequest> requests;
  std::vector<Fence> fences;
  for (std::uint32_t i = 0; i < 4500; ++i) {
    requests.push_back({"type" + std::to_string(i % 18), i / 18});
    fences.push_back({requests.back().type, requests.back().shard, 1});
  }
  a.start_acquire(requests).get();
  Outcomes expected(fences.size(), committed);
  for (int i = 0; i < 2; ++i) EXPECT_EQ(a.renew(fences, 2h), expected);
  EXPECT_TRUE(b.acquire({fences[100].type, fences[100].shard, "", a.key}).granted);
  EXPECT_EQ(a.release(fences[1801]), committed);
  expected[100] = expected[1801] = stale;
  for (int i = 0; i < 2; ++i) EXPECT_EQ(a.renew(fences, 2h), expected);
}

TEST_P(Conformance, MV29_EveryGrantRaisesTheEpoch) {
  const Fence first = a.own(0);
  EXPECT_EQ(first.epoch, 1);
  const auto leases = b.start_acquire({{"cart", 1}, {"cart", 0}, {"bag", 0}}).get().results;
  EXPECT_TRUE(leases.at(0).granted && !leases.at(1).granted && leases.at(2).granted);
  EXPECT_EQ(leases[1].epoch, 1);
  EXPECT_EQ(leases[1].holder.name, "node1");
  EXPECT_EQ(leases[1].holder.incarnation, 7);
  a.renew({first});
  EXPECT_EQ(a.release(first), committed);
  EXPECT_EQ(b.own(0).epoch, 2);
  EXPECT_EQ(b.own(0).epoch, 3);
  EXPECT_EQ(a.release(first), stale);
  EXPECT_EQ(b.renew({{"cart", 0, 2}, {"cart", 0, 3}}), (Outcomes{stale, committed}));
}

TEST_P(Conformance, ARepartitionNeedsItsShardsFreeAndANewerVersion) {
  const Fence parent = a.own(3);
  a.own(3 + kFamilyStride);
  const Partition next{"cart", "", 3, 5, "\0\xff"s};
  EXPECT_EQ(b.repartition(next, {3 + 2 * kFamilyStride, 3}), stale);
  EXPECT_EQ(a.release(parent), committed);
  EXPECT_EQ(b.repartition(next, {3 + 2 * kFamilyStride, 3}), committed);
  EXPECT_TRUE(a.acquire({.type = "cart", .shard = 3, .map_version = 5}).granted);
  EXPECT_EQ(b.repartition(next, {3}), committed) << "a repetition, though the shard is leased";
  EXPECT_EQ(b.check({"cart", 3, 2}), committed);
  EXPECT_EQ(b.repartition({"cart", "", 3, 5, "another"}), conflict);
  EXPECT_EQ(b.repartition({"cart", "", 3, 4, next.map}, {3}), conflict);
  EXPECT_EQ(b.repartition({"cart", "", 4, 4, ""}), committed);
  EXPECT_EQ(b.repartition({"cart", "", 3, 6, ""}), committed);
  for (const Partition& wrong : {Partition{"cart", "", 3, 0}, Partition{"cart", "", 4, 9},
                                 Partition{"cart", "", 3 + kFamilyStride, 9}}) {
    EXPECT_EQ(a.start_repartition(wrong, {3}).status().code(), Errc::invalid_argument);
  }
}

TEST_P(Conformance, AnOlderMapGetsTheNewerOneInsteadOfALease) {
  const std::uint32_t last = 3 + 65535 * kFamilyStride;
  a.repartition({"cart", "8", 3, 2, "map"});
  a.repartition({"cart", "16", 4, 9, "of another layout"});
  const auto leases = a.start_acquire({{"cart", 4, "8"},
                                       {"cart", 3, "8", 0, false, 1},
                                       {"cart", last, "8"},
                                       {"cart", 3 + kFamilyStride, "8", 0, false, UINT64_MAX}})
                          .get()
                          .results;
  for (const std::size_t i : {0, 3}) {
    EXPECT_TRUE(leases.at(i).granted);
    EXPECT_EQ(leases[i].partition.version, 0);
  }
  for (const std::size_t i : {1, 2}) {
    const Partition& map = leases[i].partition;
    EXPECT_FALSE(leases[i].granted);
    EXPECT_EQ(leases[i].layout, "8");
    EXPECT_EQ(std::tie(map.type, map.layout, map.root, map.version, map.map),
              std::make_tuple("cart", "8", 3U, 2U, "map"));
  }
  EXPECT_EQ(a.acquire({"cart", last, "8", 0, false, 2}).epoch, 1);
  EXPECT_EQ(a.write({"cart", last, 1}, put("x", 1, "v")), committed);
  EXPECT_EQ(a.renew({{"cart", last, 1}}), Outcomes{committed});
}

TEST_P(Conformance, TheNewestMapsAreDescribedAndChangeNoLayout) {
  a.acquire({"cart", 0, "8"});
  a.repartition({"cart", "16", 1, 1, "other"});
  a.repartition({"cart", "8", 2, 3, "newest"});
  a.repartition({"cart", "8", 1, 2, "older"});
  a.repartition({"cart", "8", 3, 1, "oldest"});
  EXPECT_EQ(a.repartition({"bag", "4", 0, 1, "never leased"}), committed);
  EXPECT_EQ(b.acquire({"cart", 1, "16", 0, false, 1}).layout, "8");
  EXPECT_EQ(b.newest_partition("cart", "8").map, "newest");
  EXPECT_EQ(b.newest_partition("cart", "4").version, 0U);
  EXPECT_EQ(b.newest_partition("unknown", "8").version, 0U);
  reopen();
  Ids maps;
  for (const Partition& one : a.store->describe().partitions) {
    maps.push_back(one.type + " " + one.layout + " " + std::to_string(one.root) + " " + one.map);
  }
  EXPECT_EQ(maps, (Ids{"bag 4 0 never leased", "cart 16 1 other", "cart 8 2 newest"}));
  EXPECT_TRUE(a.store->describe().types.empty());
}

TEST_P(Conformance, TheMapOfEachFamilyCanBeRead) {
  a.repartition({"cart", "8", 2, 1, "second"});
  a.repartition({"cart", "8", 5, 2, "fifth"});
  Ids maps;
  for (const Partition& one : b.family_partitions({{"cart", "8", 5},
                                                   {"cart", "8", 3},
                                                   {"cart", "4", 2},
                                                   {"bag", "8", 2},
                                                   {"cart", "8", 2}}))
    maps.push_back(std::to_string(one.version) + one.map);
  EXPECT_EQ(maps, (Ids{"2fifth", "0", "0", "0", "1second"}));
}

TEST_P(Conformance, AMapReplacesOnlyTheOneThatItNames) {
  const Partition first{"cart", "", 2, 1, std::string("'$$\0\xff", 5)};
  const Partition third{"cart", "", 2, 3, "third"};
  EXPECT_EQ(a.start_replacing(first, third).get(), conflict);
  EXPECT_EQ(a.start_replacing({}, first).get(), committed);
  EXPECT_EQ(b.start_replacing({}, third).get(), conflict);
  EXPECT_EQ(b.start_replacing({"cart", "", 2, 1, "another first"}, third).get(), conflict);
  ASSERT_TRUE(a.acquire({"cart", 2 + kFamilyStride, "", 0, false, 1}).granted);
  EXPECT_EQ(b.start_replacing(first, third, {2, 2 + kFamilyStride}).get(), stale);
  EXPECT_EQ(b.start_replacing(first, third, {2}).get(), committed);
  EXPECT_EQ(b.start_replacing(first, third, {2}).get(), committed);
  EXPECT_EQ(a.family_partitions({{"cart", "", 2}}).at(0).map, "third");
}

TEST_P(Conformance, OfTwoRacingReplacementsOneWins) {
  for (std::uint32_t root = 0; root < 20; ++root) {
    auto lower = a.start_replacing({}, {"cart", "", root, 1, "lower"});
    auto higher = b.start_replacing({}, {"cart", "", root, 2, "higher"});
    const bool lower_wins = lower.get() == committed;
    EXPECT_EQ(higher.get(), lower_wins ? conflict : committed);
  }
}

TEST_P(Conformance, OfARacingAcquisitionAndRepartitionOneWins) {
  for (std::uint32_t shard = 0; shard < 20; ++shard) {
    auto change = b.start_repartition({"cart", "", shard, 1, "map"}, {shard});
    const Lease lease = a.acquire({"cart", shard});
    EXPECT_EQ(change.get(), lease.granted ? stale : committed);
    EXPECT_EQ(lease.partition.version, lease.granted ? 0 : 1);
  }
}

TEST_P(Conformance, WorkAndIdsOfSplitShardsAreFound) {
  const std::uint32_t child = 3 + 60000 * kFamilyStride;
  a.write(a.own(3), {.id = "before", .reminders = {{"r"}}});
  a.write(a.own(child), {.id = "after", .outbox = {{1}}});
  a.write(a.own(4), {.id = "unrelated", .reminders = {{"r"}}});
  EXPECT_EQ(a.due({"cart", {child}}), (Ids{"after", "before"}));
  EXPECT_EQ(a.due({"cart", {3}}), (Ids{"after", "before"}));
  const auto ids = a.store->remember_store();
  ids->write({{"cart", 3, "a"}, {"cart", 4, "b"}, {"cart", child, "c"}}).check();
  EXPECT_EQ(ids->load("cart", 0, 1).value().size(), 3);
  EXPECT_EQ(ids->load("cart", 3, 8).value().at(1).shard, child);
  EXPECT_EQ(ids->load("cart", 4, 8).value().size(), 1);
}

TEST_P(Conformance, OnlyTheNamedOwnersUnpinnedLeaseIsDisplaced) {
  a.own(0);
  a.acquire({"cart", 1, "", 0, true});
  EXPECT_FALSE(b.acquire({"cart", 0, "", 99}).granted);
  EXPECT_FALSE(b.acquire({"cart", 1, "", a.key}).granted);
  EXPECT_TRUE(b.acquire({"cart", 0, "", a.key}).granted);
}

TEST_P(Conformance, LeasesExpireWhereNodesShareTheStore) {
  const auto granted = a.start_acquire({{"cart", 0, "", 0, true}}, 20ms).get();
  const Fence kept = a.own(1);
  a.renew({kept}, 1ms);  // never shortens
  const std::int64_t renewed = a.start_acquire({}).get().now_ms;
  EXPECT_GE(renewed, granted.now_ms);
  eventually([&] { return a.start_acquire({}).get().now_ms > renewed + 20; });
  const bool expires = a.store->describe().shared;
  const Fence fence{"cart", 0, 1};
  EXPECT_EQ(a.renew({fence, kept}), (Outcomes{expires ? stale : committed, committed}));
  EXPECT_EQ(a.check(fence), expires ? stale : committed);
  EXPECT_EQ(a.write(fence, put("x", 1, "v")), expires ? stale : committed);
  EXPECT_EQ(b.acquire({"cart", 0}).granted, expires);
}

TEST_P(Conformance, TheLayoutChangesOnlyWithoutValidLeases) {
  a.acquire({"cart", 5, "of 8"});
  a.write({"cart", 5, 1}, {.id = "x", .outbox = {{1}}});
  a.write({"cart", 5, 1}, {.id = "y", .reminders = {{"r", 10}}});
  const Lease refused = b.acquire({"cart", 1, "of 4", a.key});
  EXPECT_FALSE(refused.granted);
  EXPECT_EQ(refused.layout, "of 8");
  EXPECT_EQ(b.due({"cart", {1}, 10}), Ids{});
  a.release({"cart", 5, 1});
  EXPECT_EQ(b.acquire({"cart", 1, "of 4"}).epoch, 1);
  EXPECT_EQ(b.due({"cart", {1}, 10}), (Ids{"x", "y"}));
  EXPECT_FALSE(a.acquire({"cart", 5, "of 8"}).granted);
}

TEST_P(Conformance, MV30_MV31_EveryStaleMutationIsRefused) {
  const Fence old = a.own(0);
  a.write(old, {"x", 0, 1, state_at(1, "kept"), 0, {{1}}, {}, {}, {{1}}, {}, {{"r"}}});
  b.own(0, a.key);
  const std::vector<EntityWrite> writes{
      append("x", 2, "event"),
      put("new", 1, "state"),
      {"x", 1, 1, state_at(1, "snapshot")},
      {"x", 1, 1, State{}},
      {"x", 1, 1, {}, 1},
      erase_at("x", 2),
      {"x", 1, 1, {}, 0, {}, {{"op"}}, {1}, {{2}, {3}}, {"r"}, {{"s"}, {"t"}}, {{{1}}}}};
  for (const EntityWrite& write : writes) EXPECT_EQ(a.write(old, write), stale);
  EXPECT_EQ(b.state("x"), "kept");
  const TypeSummary all = b.summary().at(0);
  EXPECT_EQ((std::vector{all.entities, all.events, all.operations, all.outbox, all.reminders,
                         all.dead_letters}),
            (std::vector<std::uint64_t>{1, 1, 0, 1, 1, 0}));
}

TEST_P(Conformance, AShardFailsAloneAndAsAWhole) {
  const Fence conflicting = a.own(1);
  a.write(conflicting, put("old", 1, "1"));
  EXPECT_EQ(
      a.commit({{a.own(9), {put("good", 1, "v")}},
                {conflicting, {put("old", 2, "2"), append("e", 1, ""), put("y", 5, "")}, true},
                {{"cart", 2, 1}, {put("z", 1, "v")}},
                {a.own(3), {{"unchanged", 4, 4}}},
                {a.own(0)}}),
      (Outcomes{committed, conflict, stale, conflict, committed}));
  EXPECT_EQ(a.state("good"), "v");
  EXPECT_EQ(a.state("old"), "1");
  EXPECT_EQ(a.summary().at(0).entities, 2);
  EXPECT_EQ(a.summary().at(0).events, 0);
  EXPECT_EQ(a.check(conflicting), committed);
}

TEST_P(Conformance, MV32_MV34_AnOperationIsFoundByAnyOwnerAndWrittenOnce) {
  EntityWrite write = append("x", 1, "paid");
  write.operations = {{"op", (1ULL << 53) - 1, Errc::handler_failed, "no\0pe"s}};
  const Fence fence = a.own(0);
  EXPECT_EQ(a.write(fence, write), committed);
  EXPECT_EQ(a.write(fence, write), conflict);
  EXPECT_EQ(b.write(b.own(0, a.key), write), conflict);
  EXPECT_EQ(b.events("x").size(), 1);
  const auto found =
      b.operations({{{"cart", "y"}, "op"}, {{"cart", "x"}, "op"}, {{"bag", "x"}, "op"}});
  EXPECT_TRUE(!found.at(0) && found.at(1) && !found.at(2));
  const Operation operation = b.operation("x", "op");
  EXPECT_EQ(operation.fingerprint, (1ULL << 53) - 1);
  EXPECT_EQ(operation.code, Errc::handler_failed);
  EXPECT_EQ(operation.reply, "no\0pe"s);
}

TEST_P(Conformance, MV33_OneOfTwoConcurrentWritersWins) {
  const Fence fence = a.own(0);
  for (std::uint64_t revision = 1; revision <= 20; ++revision) {
    auto first = a.start_write(fence, append("x", revision, "a"));
    const bool b_won = b.write(fence, append("x", revision, "b")) == committed;
    EXPECT_EQ(first.get(), Outcomes{b_won ? conflict : committed});
    EXPECT_EQ(a.events("x").back().data, b_won ? "b" : "a");
  }
  EXPECT_EQ(a.events("x").size(), 20);
}

TEST_P(Conformance, MV35_AnotherOwnerRecoversTheSnapshotAndLaterEvents) {
  const Fence fence = a.own(0);
  a.write(fence, {"x", 0, 3, {}, 0, {{1, 1, "e1"}, {2, 1, "e2"}, {3, UINT32_MAX, "e3"}}});
  const Fence next = b.own(0, a.key);
  b.write(next, {"x", 3, 3, state_at(2, "two"), 1});
  EXPECT_EQ(b.load("x").epoch, 1);
  b.write(next, append("x", 4, ""));
  const StoredEntity entity = b.load("x");
  EXPECT_EQ(entity.revision, 4);
  EXPECT_EQ(entity.epoch, 2);
  EXPECT_EQ(entity.state.revision, 2);
  EXPECT_EQ(b.state("x"), "two");
  ASSERT_EQ(entity.events.size(), 2);
  EXPECT_EQ(entity.events[0].version, UINT32_MAX);
  EXPECT_EQ(entity.events[0].epoch, 1);
  EXPECT_GT(entity.events[0].time_ms, 1'600'000'000'000);
  EXPECT_EQ(b.events("x").at(0).data, "e2");
  EXPECT_EQ(b.events("x", 2, 1).back().data, "e3");
  EXPECT_EQ(b.events("x", UINT64_MAX).size(), 0);
}

TEST_P(Conformance, MV39_AWriteIsSerialisedWithTheTransfer) {
  race_with_transfer([](const std::string& id) { return put(id, 2, "second"); });
}

TEST_P(Conformance, MV40_ASnapshotDeleteIsSerialisedWithTheTransfer) {
  race_with_transfer([](const std::string& id) { return EntityWrite{id, 1, 1, State{}}; });
}

TEST_P(Conformance, MV41_ARepeatedCommitGivesItsFirstOutcomes) {
  const Fence fence = a.own(0);
  const Fence other = a.own(1);
  const auto unsent = a.next({{other, {put("y", 1, "late")}}, {a.own(2)}});
  const auto commit = a.next({{fence, {append("x", 1, "e")}}, {other, {put("y", 9, "")}}});
  auto twin = b.send(commit);
  EXPECT_EQ(a.send(commit).get(), (Outcomes{committed, conflict}));
  EXPECT_EQ(twin.get(), (Outcomes{committed, conflict}));
  b.own(0, a.key);
  EXPECT_EQ(a.check(fence), stale);
  EXPECT_EQ(a.send(unsent).get(), (Outcomes{stale, committed}));
  EXPECT_EQ(a.send(commit).get(), (Outcomes{committed, conflict}));
  EXPECT_EQ(a.events("x").size(), 1);
  EXPECT_EQ(a.state("y"), "(none)");
}

// PostgreSQL has a shortcut for these.
TEST_P(Conformance, ALoneWriteFollowsTheSameRules) {
  for (const auto make : {put, append}) {
    a.type += "s";
    const Fence fence = a.own(0);
    a.write(fence, make("x", 1, ""));
    const auto unsent = a.next({{fence, {make("x", 4, "")}}});
    for (const std::uint64_t revision : {2, 3}) {
      EntityWrite write = make("x", revision, "");
      write.operations = {{"op", revision}};
      const auto commit = a.next({{fence, {write}}});
      EXPECT_EQ(a.send(commit).get(), Outcomes{committed});
      EXPECT_EQ(a.send(commit).get(), Outcomes{committed});
      EXPECT_EQ(a.write(fence, write), conflict);
      EXPECT_EQ(a.operation("x", "op").fingerprint, revision);
      EXPECT_EQ(a.state("x"), make == put ? "" : "(none)");
    }
    EXPECT_EQ(a.send(unsent).get(), Outcomes{stale});
    EXPECT_EQ(a.load("x").revision, 3);
  }
}

TEST_P(Conformance, AnEraseKeepsTheRevision) {
  const Fence fence = a.own(0);
  a.write(fence, {"x", 0, 2, state_at(1, "v"), 0, {{1}, {2}}});
  a.write(fence, erase_at("x", 3));
  EXPECT_EQ(a.load("x").revision, 3);
  EXPECT_EQ(a.state("x"), "(none)");
  EXPECT_EQ(a.summary().at(0).entities, 0);
  EXPECT_EQ(a.write(fence, put("x", 1, "")), conflict);
  EXPECT_EQ(a.write(fence, {"x", 3, 4, {}, UINT64_MAX, {{4}}}), committed);
  EXPECT_EQ(a.load("x").events.size(), 1);
}

TEST_P(Conformance, AnEntityAtRevisionZeroCanHaveRows) {
  const Fence fence = a.own(0);
  EntityWrite write{"x"};
  for (int i = 0; i < 300; ++i) write.operations.push_back({std::to_string(i)});
  a.write(fence, write);
  EXPECT_EQ(a.load("x").operations.size(), kLoadedOperationsMax);
  a.write(fence, {"x", 0, 0, state_at(0, "zero"), 0, {}, {{"7", 1, Errc::ok, "new"}, {"more"}}});
  EXPECT_EQ(a.operation("x", "7").reply, "new");
  EXPECT_EQ(a.summary().at(0).operations, 301);
  EXPECT_EQ(a.load("x").epoch, 0);
  EXPECT_EQ(a.write(fence, append("x", 1, "e")), committed);
  EXPECT_EQ(a.state("x"), "zero");
}

TEST_P(Conformance, IdsAndValuesAreAnyBytes) {
  a.type = "caf\xc3\xa9'; --";
  const Fence fence = a.own(65535);
  const Ids ids{"",  "\0"s, "\0\0"s, "'); DROP TABLE x",      "01",
                "1", "A",   "a",     std::string(256, '\xff')};
  for (const std::string& id : ids) {
    a.write(fence, {id, 0, 1, state_at(1, id), 0, {}, {{id, 1, Errc::ok, id}}, {}, {}, {}, {{id}}});
  }
  DueQuery query{a.type, {65535}, 0, {}, 1};
  for (const std::string& id : ids) {
    EXPECT_EQ(a.state(id), id);
    EXPECT_EQ(a.load(id).operations, Ids{id});
    EXPECT_EQ(a.load(id).reminders.at(0).name, id);
    EXPECT_EQ(a.due(query), Ids{id});
    query.after = id;
  }
  EXPECT_EQ(a.due(query), Ids{});
  EXPECT_EQ(a.summary().at(0).type, a.type);
}

TEST_P(Conformance, OutboxMessagesAndRemindersAreDueUntilRemoved) {
  const Fence fence = a.own(2);
  a.write(fence, {.id = "x", .outbox = {{9}, {4, "t", "i", "m", "h", "p", 77}, {1}}});
  a.write(fence, {.id = "y", .reminders = {{"r", 100}, {"s", 100}}});
  EXPECT_EQ(a.due({"cart", {2}, 99}), Ids{"x"});
  EXPECT_EQ(a.due({"cart", {0, 2}, 100}), (Ids{"x", "y"}));
  EXPECT_EQ(a.due({"cart", {}, INT64_MAX}), Ids{});
  a.write(fence, {.id = "x", .remove_outbox = {1, 9, 55}, .outbox = {{9}}});
  const auto outbox = a.load("x").outbox;
  ASSERT_EQ(outbox.size(), 2);
  const OutboxMessage& first = outbox[0];
  EXPECT_EQ(first.type + first.id + first.method + first.headers + first.payload, "timhp");
  EXPECT_EQ(first.created_ms, 77);
  a.write(fence, {.id = "x", .remove_outbox = {4, 9}});
  a.write(fence, {.id = "y", .remove_reminders = {"s"}, .reminders = {{"r", 200, 50, "m", "p"}}});
  EXPECT_EQ(a.due({"cart", {2}, 199}), Ids{});
  const Reminder reminder = a.load("y").reminders.at(0);
  EXPECT_EQ(reminder.name + reminder.method + reminder.payload, "rmp");
  EXPECT_EQ(reminder.due_ms, 200);
  EXPECT_EQ(reminder.period_ms, 50);
}

TEST_P(Conformance, DeadLettersArePagedAndNeverReuseANumber) {
  const Fence fence = a.own(0);
  const DeadLetter letter{{4, "t", "i", "m", "h", "p", 77}, Errc::no_such_method, "\xff\0"s};
  a.write(fence, {.id = "x", .dead_letters = {letter, letter, letter}});
  const auto page = a.dead_letters(0, 2);
  ASSERT_EQ(page.size(), 2);
  EXPECT_EQ(page[0].sender_type + page[0].sender_id + page[0].message.headers, "cartxh");
  EXPECT_EQ(page[0].text, letter.text);
  EXPECT_EQ(page[0].code, letter.code);
  const std::uint64_t last = a.dead_letters(page[1].number).at(0).number;
  EXPECT_EQ(a.remove_dead_letters(page[0].number), 1);
  EXPECT_EQ(a.remove_dead_letters(UINT64_MAX), 2);
  a.write(fence, {.id = "x", .dead_letters = {letter}});
  EXPECT_GT(a.dead_letters().at(0).number, last);
}

TEST_P(Conformance, TheSummaryHidesInternalTypes) {
  EXPECT_TRUE(a.acquire({"$downing", 0}).granted);
  a.own(0);
  a.own(1);
  a.release(a.own(1));
  ASSERT_EQ(a.summary().size(), 1);
  EXPECT_EQ(a.summary()[0].leases, 1);
  EXPECT_EQ(a.summary()[0].highest_epoch, 2);
  EXPECT_EQ(a.store->describe().kind, GetParam());
  EXPECT_EQ(a.store->describe().identity, b.store->describe().identity);
}

TEST_P(Conformance, EmptyRequestsHaveEmptyResults) {
  EXPECT_EQ(a.commit({}), Outcomes{});
  EXPECT_EQ(a.renew({}), Outcomes{});
  EXPECT_TRUE(a.start_load({}).get().empty());
  EXPECT_TRUE(a.operations({}).empty());
  EXPECT_EQ(a.load("unknown").revision, 0);
  EXPECT_TRUE(a.store->remember_store()->write({}).ok());
  EXPECT_TRUE(a.summary().empty());
}

TEST_P(Conformance, RememberedIdsFollowTheirLastChange) {
  const std::vector<RememberChange> changes{{"cart", 1, "gone"},       {"cart", 1, "gone", false},
                                            {"cart", 5, "\0"s, false}, {"cart", 5, "\0"s},
                                            {"cart", 1, "x"},          {"cart", 2, "y"}};
  a.store->remember_store()->write(changes).check();
  const auto ids = b.store->remember_store();
  ids->write(changes).check();
  EXPECT_EQ(ids->load("cart", 1, 4).value().size(), 2);
  ids->write({{"cart", 1, "x", false}}).check();
  EXPECT_EQ(ids->load("cart", 1, 4).value().at(0).shard, 5);
  EXPECT_EQ(ids->load("cart", 5, 8).value().at(0).id, "\0"s);
  EXPECT_EQ(ids->load("bag", 0, 1).value().size(), 0);
  EXPECT_EQ(a.summary().at(0).remembered, 2);
}

TEST_P(Conformance, OperationsArePrunedAfterTheirRetention) {
  open(1s);
  const Fence fence = a.own(0);
  EntityWrite write{"x"};
  for (int i = 0; i < 5000; ++i) write.operations.push_back({std::to_string(i)});
  const auto before = std::chrono::system_clock::now();
  EXPECT_EQ(a.write(fence, write), committed);
  eventually([&] { return a.check(fence) == committed && a.load("x").operations.empty(); });
  EXPECT_GE(std::chrono::system_clock::now() - before, 1s);
}

TEST_P(Conformance, LargeEntitiesAreLoadedWholeAndInOrder) {
  const std::string large(9 << 20, 'v');
  a.write(a.own(0), {"x", 0, 2, state_at(1, large), 0, {{2, 1, large}}, {{"op"}}});
  const auto page = a.start_load({{"cart", "none"}, {"cart", "x"}, {"cart", "x"}}).get();
  ASSERT_EQ(page.size(), GetParam() == "memory" ? 3 : 2);
  EXPECT_TRUE(*page[1].state.data == large && page[1].events.at(0).data == large);
  EXPECT_EQ(page[1].operations, Ids{"op"});
}

TEST_P(Conformance, ThousandsOfShardsInOneCall) {
  use_many_shards(3000);
}

TEST_P(Conformance, ClosingFinishesEveryCall) {
  const Fence fence = a.own(0);
  std::vector<Pending<Outcomes>> calls(50);
  for (auto& call : calls) call = a.start_write(fence, put(std::to_string(a.number), 1, "v"));
  a.store = b.store = nullptr;
  for (const auto& call : calls) EXPECT_TRUE(call.ready());
}

// These keep the default timeout, which must stretch with the work.

TEST_P(Conformance, FullSize_TheMostShards) {
  open(24h, StoreOptions().timeout);
  use_many_shards(65536);
}

TEST_P(Conformance, FullSize_TheLargestState) {
  open(24h, StoreOptions().timeout);
  std::string large(256 << 20, 0);
  std::uint64_t noise = 1;
  for (char& byte : large)
    byte = static_cast<char>((noise = noise * 6364136223846793005 + 1) >> 56);
  const Fence fence = a.own(0);
  EXPECT_EQ(a.write(fence, put("x", 1, large)), committed);
  EXPECT_EQ(a.write(fence, append("x", 2, "e")), committed);
  EXPECT_TRUE(b.state("x") == large);
  EXPECT_EQ(a.write(fence, erase_at("x", 3)), committed);
}

TEST_P(Conformance, FullSize_AMillionEventsOfOneEntity) {
  open(24h, StoreOptions().timeout);
  EntityWrite write{"x", 0, 1'000'000};
  for (std::uint64_t i = 1; i <= write.revision; ++i) write.events.push_back({i, 1, "e"});
  const Fence fence = a.own(0);
  EXPECT_EQ(a.write(fence, write), committed);
  EXPECT_EQ(b.load("x").events.size(), write.revision);
  EXPECT_EQ(a.write(fence, erase_at("x", write.revision + 1)), committed);
  EXPECT_EQ(a.summary().at(0).events, 0);
}

TEST_P(Conformance, AViewIsWrittenKeptAndRemovedWithItsCommit) {
  const Fence fence = a.own(0);
  a.write(fence, put("x", 1, "v"));
  a.write(fence, with_view(put("x", 2, "v"), "{1}"));
  a.write(fence, with_view(append("x", 3, "e"), "{2}"));
  a.write(fence, put("x", 4, "v"));
  EXPECT_EQ(b.load("x").view, "{2}");
  a.commit({{fence, {with_view({"x", 4, 4}, "{3}"), with_view(put("y", 1, "v"), "{4}")}}});
  EXPECT_EQ(b.scan(), (Ids{"x{3}", "y{4}"}));
  a.write(fence, with_view(put("x", 5, "v"), ""));
  a.write(fence, with_view(erase_at("y", 2), ""));
  EXPECT_EQ(b.scan(), Ids{});
  EXPECT_EQ(b.load("x").view, "");
}

TEST_P(Conformance, ARefusedShardChangesNoView) {
  const Fence lost = a.own(0), behind = a.own(1), good = a.own(2);
  a.write(lost, with_view(put("l", 1, "v"), "{}"));
  a.write(behind, with_view(put("b", 1, "v"), "{}"));
  b.own(0, a.key);
  EXPECT_EQ(a.write(lost, with_view(put("l", 2, "v"), "{1}")), stale);
  EXPECT_EQ(a.commit({{lost, {with_view(put("l", 2, "v"), ""), with_view(put("n", 1, "v"), "{}")}},
                      {behind, {with_view({"b", 7, 7}, "{1}")}},
                      {good, {with_view(put("g", 1, "v"), "{1}")}}}),
            (Outcomes{stale, conflict, committed}));
  EXPECT_EQ(b.scan(), (Ids{"b{}", "g{1}", "l{}"}));
}

TEST_P(Conformance, AScanGivesTheStoredIdsInByteOrder) {
  EXPECT_EQ(b.scan(false), Ids{});
  const Fence fence = a.own(0);
  const Ids ids{"", "\0"s, "\0\0"s, "B", "a", "\xff"};
  for (const std::string& id : ids)
    a.write(fence, id == "a" ? append(id, 1, "e") : put(id, 1, "v"));
  for (const char* id : {"C", "D", "E"}) a.write(fence, erase_at(id, 1));
  for (const std::uint32_t limit : {1U, 2U, 100U}) EXPECT_EQ(b.scan(false, limit), ids);
}

TEST_P(Conformance, AScanOfLargeViewsHasShortPages) {
  ShardCommit shard{a.own(0)};
  for (int i = 0; i < 40; ++i)
    shard.writes.push_back(with_view(put(std::to_string(i), 1, "v"), std::string(65536, 'v')));
  a.commit({shard});
  EXPECT_EQ(b.call<ScanPage>(&Store::scan, Scan{"cart"}).get().entries.size(), 16);
  EXPECT_EQ(b.scan(true, 1000).size(), 40);
}

}  // namespace
}  // namespace shardbus::store::test
