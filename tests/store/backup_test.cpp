// Backups, and the RowDatabase under them. tests/durable/backup_test.py uses real brokers.
#include <gmock/gmock.h>

#include <future>

#include "shardbus/offline_placement.hpp"
#include "shardbus/store_backup.hpp"
#include "shardbus/store_rows.hpp"
#include "store/backup/archive.hpp"
#include "store/backup/backup.hpp"
#include "store/caller.hpp"
#include "store/checksum.hpp"
#include "store/databases.hpp"

namespace shardbus::store::test {
namespace {

using testing::HasSubstr;
using Lines = std::vector<std::string>;

const std::string kOddId = "\0'\\\xff"s;
const std::string kFixtureArchive = SHARDBUS_TESTS "/store/fixtures/backup-v1.sbb";

template <class T>
Status status_of(const Result<T>& result) {
  return result ? Status() : result.error();
}

// Not a whole number of pieces, and no two of them are alike.
std::string large_value(char salt) {
  std::string value(2 * kPieceBytes + 3, salt);
  for (std::size_t i = 0; i < value.size(); i += 997) value[i] = static_cast<char>(i / 997);
  return value;
}

Fence own_in_layout(const Caller& node, std::uint32_t shard) {
  const Lease lease = node.acquire({node.type, shard, "4 shards", 0, false, 9});
  if (!lease.granted) throw std::runtime_error("the lease was not granted");
  return {node.type, shard, lease.epoch};
}

// Every kind of row, with empty, binary and large values.
void fill_store(Caller node) {
  for (const char* type : {"cart", "bag", "cart"}) {
    node.type = type;
    const Fence fence = own_in_layout(node, 1);
    const OutboxMessage message{1, "stock", kOddId, "take", "\x80", large_value('m'), 1000};
    const std::string id = std::to_string(node.number);
    node.write(fence, {.id = id, .dead_letters = {{message, Errc::timeout, "late " + id}}});
    node.release(fence);
  }
  const Fence fence = own_in_layout(node, 1 + kFamilyStride);
  node.write(fence, put("erased", 1, "v"));
  const EntityWrite everything{
      .id = kOddId,
      .revision = 3,
      .state = state_at(2, large_value('s')),
      .events = {{1, 1, ""}, {2, 1, large_value('e')}, {3, UINT32_MAX, "three"}},
      .operations = {{"", 1, Errc::ok, ""}, {kOddId, 42, Errc::too_large, large_value('r')}},
      .outbox = {{7, "stock", "", "take", "", large_value('o'), 5}, {8}},
      .reminders = {{"tick", 12, 34, "clear", large_value('p')}, {""}}};
  node.commit({{fence,
                {everything, erase_at("erased", 2), put("", 1, ""), append("log", 1, "e"),
                 put("exact", 1, std::string(kPieceBytes, 'x'))},
                true}});
  node.store->remember_store()->write({{"cart", 3, kOddId}, {"plain", 70, "x"}}).check();
  node.repartition({"cart", "4 shards", 1, 7, large_value('a')});
  node.repartition({"plain", "8 shards", 2, 1, ""});
}

// What a node can see of fill_store, except for epochs of leases and times of retention.
Lines contents_of(const Caller& node) {
  Lines lines;
  const auto add = [&](const auto&... values) {
    std::ostringstream line;
    ((line << values << ' '), ...);
    lines.push_back(line.str());
  };
  const auto sum = [](const std::string& data) { return crc32_of(data) + data.size(); };
  for (const std::string& id : {kOddId, "erased"s, ""s, "log"s, "exact"s}) {
    const StoredEntity one = node.load(id);
    add(id, one.revision, one.epoch, one.state.revision, one.state.version, sum(node.state(id)));
    for (const Event& e : node.events(id))
      add(e.revision, e.version, e.epoch, e.time_ms, sum(e.data));
    for (const auto& m : one.outbox)
      add(m.sequence, m.type, m.id, m.method, m.headers, sum(m.payload));
    for (const auto& r : one.reminders)
      add(r.name, r.due_ms, r.period_ms, r.method, sum(r.payload));
    for (const std::string& name : one.operations) {
      const Operation found = node.operation(id, name);
      add(found.id, found.fingerprint, static_cast<int>(found.code), sum(found.reply));
    }
  }
  for (const DeadLetter& d : node.dead_letters()) {
    add(d.number, d.sender_type, d.sender_id, d.text, d.time_ms, static_cast<int>(d.code),
        d.message.id, d.message.created_ms, sum(d.message.payload));
  }
  for (const std::string& id : node.due({"cart", {1}, 20})) add("due", id);
  add("due elsewhere", node.due({"cart", {2}, 20}).size());
  for (const char* type : {"cart", "plain"}) {
    const auto ids = node.store->remember_store()->load(type, 0, 1);
    for (const RememberedId& one : ids.value()) add(one.shard, one.id);
  }
  for (const Partition& p : node.store->describe().partitions)
    add(p.type, p.layout, p.root, p.version, sum(p.map));
  for (const TypeSummary& t : node.summary())
    add(t.type, t.entities, t.events, t.operations, t.leases);
  std::ranges::sort(lines);
  return lines;
}

class BackupTest : public testing::Test {
 public:
  std::string new_store(const std::string& kind) {
    return kind == "sqlite" ? "sqlite:" + folder / std::to_string(++files_)
                            : server("new_database");
  }
  static std::string sql(const std::string& url, const std::string& text) {
    if (url.starts_with("sqlite:")) return run_sqlite(url.substr(7), text);
    return Psql(url)("SET search_path = shardbus; " + text);
  }
  static std::unique_ptr<RowDatabase> rows_of(const std::string& url, StoreAccess access) {
    return std::move(open_rows({.url = url}, "shardbus", access).value());
  }
  [[nodiscard]] BackupInfo back_up(const std::string& url) const {
    return backup_store({.url = url}, "shardbus", archive).value();
  }
  [[nodiscard]] Status restore(const std::string& url, const BackupProgress& progress = {}) const {
    return status_of(restore_store(archive, {.url = url}, "", progress));
  }

  TemporaryFolder folder;
  std::string archive = folder / "archive";

 private:
  int files_ = 0;
};

class Backup : public BackupTest, public testing::WithParamInterface<std::string> {
 public:
  std::string source = new_store(GetParam());
};
INSTANTIATE_TEST_SUITE_P(Stores, Backup, testing::Values("sqlite", "postgresql"),
                         [](const auto& test) { return test.param; });

TEST_P(Backup, EverythingComesBackInEitherKindOfStore) {
  fill_store({open_url(source)});
  const Lines expected = contents_of({open_url(source)});
  const BackupInfo info = back_up(source);
  EXPECT_EQ(info.damaged, 0);
  EXPECT_EQ(info.bytes, std::filesystem::file_size(archive));
  EXPECT_EQ(verify_backup(archive).value().shards, info.shards);
  const auto odd = std::ranges::find(info.shards, 2, &ShardInventory::reminders);
  ASSERT_NE(odd, info.shards.end());
  EXPECT_EQ(odd->shard, standard_shard(kOddId, 4));
  for (const char* kind : {"sqlite", "postgresql"}) {
    const std::string target = new_store(kind);
    restore(target).check();
    Caller node{open_url(target), 2};
    EXPECT_EQ(contents_of(node), expected) << kind;
    EXPECT_FALSE(node.acquire({"cart", 1, "4 shards"}).granted) << "the map still fences";
    EntityWrite write = append(kOddId, 4, "four");
    write.dead_letters = {{}};
    EXPECT_EQ(node.write(own_in_layout(node, 1), write), Outcome::committed);
    EXPECT_EQ(node.dead_letters().back().number, 4);
  }
}

TEST_P(Backup, ItShowsOneMomentWhileANodeWrites) {
  Caller node{open_url(source)};
  const Fence fence = node.own(0);
  std::uint64_t revision = 0;
  const auto change_everything = [&](std::uint64_t /*bytes*/) {
    EntityWrite last = append("z", ++revision, "event");
    last.operations = {{std::to_string(revision)}};
    node.commit({{fence, {put("a", revision, large_value('a')), last}}});
    return true;
  };
  change_everything(0);
  backup_store({.url = source}, "shardbus", archive, change_everything).value();
  ASSERT_GT(revision, 2);
  const std::string target = new_store("sqlite");
  restore(target).check();
  const Caller restored{open_url(target)};
  EXPECT_EQ(restored.load("a").revision, 1);
  EXPECT_EQ(restored.load("z").revision, 1);
  EXPECT_EQ(restored.summary().at(0).events + restored.summary().at(0).operations, 2);
}

TEST_P(Backup, RetentionDoesNotRunAndEpochsDoWhileTheArchiveRests) {
  constexpr std::int64_t kWeek = 604'800'000;
  const std::int64_t then = unix_now_ms() - 8 * kWeek;
  {
    backup::BlockWriter file(archive, {});
    backup::ArchiveWriter old(file, {.cluster = "shardbus", .time_ms = then});
    old.add({.type = "cart", .texts = {"4 shards"}});
    old.add({Table::leases, "cart", "", {1, 500}});
    old.add({Table::operations, "cart", "x", {then + 3'600'000}, {"op"}, 0});
    old.add({Table::outbox, "cart", "x", {1, 1, then - 1000}, {}, 0});
    old.add({Table::reminders, "cart", "x", {1, then + 5}, {"r"}, 0});
    old.finish();
  }
  const std::int64_t before = unix_now_ms();
  restore(source).check();
  const auto during_restore = testing::AllOf(testing::Ge(before), testing::Le(unix_now_ms()));
  EXPECT_THAT(std::stoll(sql(source, "SELECT expires_ms FROM operations")) - 3'600'000,
              during_restore);
  const Caller node{open_url(source)};
  EXPECT_THAT(node.load("x").outbox.at(0).created_ms + 1000, during_restore);
  EXPECT_EQ(node.load("x").reminders.at(0).due_ms, then + 5);
  EXPECT_GT(own_in_layout(node, 1).epoch, 500 + 8 * kWeek);
  EXPECT_GT(own_in_layout(node, 2).epoch, 8 * kWeek);
}

TEST_P(Backup, ATargetWithDataIsRefusedButAnotherClustersDataIsKept) {
  fill_store({open_url(source)});
  const Lines expected = contents_of({open_url(source)});
  std::ignore = back_up(source);
  const Status refusal = restore(source);
  EXPECT_EQ(refusal.code(), Errc::config_mismatch);
  EXPECT_THAT(refusal.text(), HasSubstr("is not empty"));
  restore_store(archive, {.url = source}, "copy").value();
  EXPECT_EQ(contents_of({open_url(source)}), expected);
  const Caller copy{open_store({.url = source}, "copy").value()};
  EXPECT_EQ(copy.state(kOddId), large_value('s'));
  EXPECT_EQ(copy.dead_letters().at(1).text, "late 2");
}

TEST_P(Backup, AnInterruptedRestoreIsRefusedByNodesUntilItIsRepeated) {
  const std::string full = new_store("sqlite");
  fill_store({open_url(full)});
  const std::uint64_t size = back_up(full).bytes;
  int passes = 0;
  const auto stop_halfway = [&](std::uint64_t bytes) {
    passes += bytes < 100 ? 1 : 0;
    return passes < 2 || bytes < size / 2;
  };
  EXPECT_THAT(restore(source, stop_halfway).text(), HasSubstr("nothing was restored"));
  EXPECT_EQ(sql(source, "SELECT count(*) FROM entities"), "0");
  EXPECT_THAT(open_error(source).text(), HasSubstr("has not finished"));
  EXPECT_THAT(status_of(backup_store({.url = source}, "shardbus", folder / "b")).text(),
              HasSubstr("has not finished"));
  restore(source).check();
  EXPECT_EQ(contents_of({open_url(source)}), contents_of({open_url(full)}));
}

TEST_P(Backup, AFailedBackupLeavesNoFileAndReplacesNone) {
  fill_store({open_url(source)});
  const TemporaryFolder out;
  EXPECT_FALSE(backup_store({.url = source}, "shardbus", out / "a", [](auto) { return false; }));
  EXPECT_THAT(status_of(backup_store({.url = source}, "typo", out / "a")).text(),
              HasSubstr("no data of cluster 'typo'"));
  EXPECT_TRUE(std::filesystem::is_empty(out / ""));
  const auto intrude = [&](std::uint64_t /*bytes*/) {
    write_file(out / "a", "mine");
    return true;
  };
  EXPECT_EQ(status_of(backup_store({.url = source}, "shardbus", out / "a", intrude)).code(),
            Errc::config_mismatch);
  EXPECT_EQ(read_file(out / "a"), "mine");
}

TEST_P(Backup, DamagedAndRepairedStatesStayAsTheyAre) {
  Caller node{open_url(source)};
  node.commit({{node.own(0), {put("a", 1, "v"), put("b", 1, "mend")}}});
  const std::string table = GetParam() == "sqlite" ? "states" : "entities";
  sql(source, "UPDATE " + table +
                  " SET state = 'é', checksum = CASE length(state) WHEN 1 THEN checksum END");
  EXPECT_EQ(back_up(source).damaged, 1);
  const std::string target = new_store(GetParam());
  restore(target).check();
  const Caller restored{open_url(target)};
  EXPECT_EQ(restored.load("a").fault.code(), Errc::store_corrupt);
  EXPECT_EQ(restored.state("b"), "é");
}

TEST_P(Backup, ChosenEntitiesAreCopiedAndRemoved) {
  fill_store({open_url(source)});
  const std::string target = new_store(GetParam());
  const auto from = rows_of(source, StoreAccess::read_only);
  auto to = rows_of(target, StoreAccess::read_write);
  const Lines ids{"log", kOddId, "0", "absent"};
  from->begin_read();
  for (int round = 0; round < 2; ++round) {
    to->begin_write();
    for (const Table table : kTables) {
      if (has_id(table)) to->remove(table, "cart", ids);
      from->read({table, "cart", ids}, [&](const Row& row) { to->write(row); });
    }
    to->commit();
  }
  Lines listed;
  to->begin_read();
  to->read({.table = Table::entities, .type = "cart", .values = false}, [&](const Row& row) {
    listed.push_back(std::string(row.id) + std::string(row.piece) + std::to_string(row.size));
  });
  EXPECT_EQ(listed, (Lines{kOddId + std::to_string(large_value('s').size()), "log-1"}));
  to->commit();
  to->begin_write();
  to->write({Table::entities, "cart", "half", {}, {}, 2, 0, "a"});
  EXPECT_THROW(to->commit(), ResultError);
  to = nullptr;
  const Caller node{open_url(target)};
  EXPECT_EQ(node.state(kOddId), large_value('s'));
  EXPECT_EQ(node.dead_letters().size(), 1);
  EXPECT_EQ(node.state("half"), "(none)");
}

TEST_F(BackupTest, APauseHoldsCommitsAndEndsByItself) {
  const std::string url = new_store("postgresql");
  Caller node{open_url(url)};
  const Fence fence = node.own(0);
  const auto rows = rows_of(url, StoreAccess::read_only);
  rows->begin_read_and_pause_commits();
  auto commit = node.start_write(fence, put("x", 1, "v"));
  rows->resume_commits();
  EXPECT_EQ(commit.get(), Outcomes{Outcome::committed});
  rows->read({Table::entities, "cart"}, [](const Row&) { FAIL() << "it came after the snapshot"; });
  rows->commit();
  rows->begin_read_and_pause_commits();
  EXPECT_EQ(node.write(fence, put("x", 2, "v")), Outcome::committed);
  EXPECT_THROW(rows->resume_commits(), ResultError);
}

TEST_F(BackupTest, OfSeveralDatabasesEachGivesTheShardsThatItHasAtOneMoment) {
  const Lines urls{new_store("postgresql"), new_store("postgresql")};
  std::array<Caller, 2> nodes{{{open_url(urls[0])}, {open_url(urls[1])}}};
  const std::array<Fence, 2> fences{own_in_layout(nodes[0], 0), own_in_layout(nodes[1], 0)};
  for (std::size_t at = 0; at < 2; ++at) {
    const std::string name = std::to_string(at);
    nodes[at].commit(
        {{fences[at],
          {put("a", 1, name), put("b", 1, name), {.id = "a" + name, .dead_letters = {{}}}}}});
    nodes[at].store->remember_store()->write({{"cart", 0, name}, {"cart", 3, name}}).check();
    nodes[at].repartition({"cart", "4 shards", 3, 2 - at, name});
  }
  ASSERT_EQ(standard_shard("a", 4) + 10 * standard_shard("b", 4), 10);
  // "b" follows "a", so no moment has it ahead or more than one behind.
  const std::jthread writer([&](const std::stop_token& stop) {
    for (std::uint64_t revision = 2; !stop.stop_requested(); ++revision) {
      nodes[0].write(fences[0], put("a", revision, "0"));
      nodes[1].write(fences[1], put("b", revision, "1"));
    }
  });
  int looks = 0;
  const auto locate = [&] {  // At the first look, a move has not been cut over.
    const std::uint32_t moved = looks++ == 0 ? 0 : 1;
    return backup::Whereabouts{urls, {}, 1, {{"cart", {0, moved, 0, moved}}}};
  };
  const std::string target = new_store("sqlite");
  for (const char* cluster : {"1", "2", "3", "4", "5"}) {
    std::filesystem::remove(archive);
    backup::BlockWriter file(archive, {});
    EXPECT_EQ(backup::write_backup({}, "shardbus", locate, file).databases.size(), 2);
    restore_store(archive, {.url = target}, cluster).value();
    const Caller node{open_store({.url = target}, cluster).value()};
    EXPECT_EQ(node.state("a") + node.state("b"), "01");
    EXPECT_LE(node.load("a").revision - node.load("b").revision, 1);
    EXPECT_EQ(node.dead_letters().size(), 2);
    EXPECT_EQ(node.summary().at(0).remembered, 2);
    EXPECT_EQ(node.store->remember_store()->load("cart", 3, 4).value().at(0).id, "1");
    EXPECT_EQ(node.store->describe().partitions.at(0).version, 2);
  }
}

TEST_F(BackupTest, OfRestoresThatRunTogetherOneSucceeds) {
  const std::string url = new_store("postgresql");
  archive = kFixtureArchive;
  std::vector<std::future<Status>> runs(4);
  for (auto& run : runs) run = std::async(std::launch::async, [&] { return restore(url); });
  EXPECT_EQ(std::ranges::count_if(runs, [](auto& run) { return run.get().ok(); }), 1);
  EXPECT_EQ(Caller{open_url(url)}.dead_letters().size(), 1);
}

TEST_F(BackupTest, SchemaVersion1IsReadAndNeverMigrated) {
  const std::string file = new_store("sqlite");
  write_file(file.substr(7), read_file(SHARDBUS_TESTS "/store/fixtures/sqlite-v1.db"));
  const std::string database = new_store("postgresql");
  Psql{database}(read_file(SHARDBUS_TESTS "/store/fixtures/postgresql-v1.sql"));
  for (const std::string& url : {file, database}) {
    std::filesystem::remove(archive);
    EXPECT_EQ(back_up(url).shards.at(0).reminders, 1);
    EXPECT_EQ(restore(url).code(), Errc::config_mismatch);
    EXPECT_EQ(rows_of(url, StoreAccess::read_only)->describe().schema, 1);
  }
}

TEST_F(BackupTest, TheFixtureOfFormat1IsRestored) {
  archive = kFixtureArchive;
  for (const char* kind : {"sqlite", "postgresql"}) {
    const std::string url = new_store(kind);
    restore(url).check();
    Caller node{open_url(url)};
    const std::string id = "\0\xff"s;
    EXPECT_EQ(node.state(id) + node.events(id).at(2).data, "snapshotthree");
    EXPECT_EQ(node.load(id).outbox.at(0).id + node.load(id).reminders.at(0).name, "applesexpire");
    EXPECT_EQ(node.operation(id, "op").reply + node.dead_letters().at(0).text, "replyno take");
    EXPECT_EQ(node.store->remember_store()->load("cart", 7, 8).value().at(0).id, id);
    EXPECT_EQ(node.store->describe().partitions.at(0).map, "map");
    EXPECT_GT(node.own(7).epoch, 2);
  }
}

TEST_F(BackupTest, AnyChangedMissingOrAddedByteIsRefusedBeforeTheTargetExists) {
  const std::string whole = read_file(kFixtureArchive);
  const std::string url = new_store("sqlite");
  const auto error_for = [&](const std::string& bytes) {
    std::filesystem::remove(archive);
    write_file(archive, bytes);
    return restore(url).code();
  };
  for (std::size_t at = 0; at < whole.size(); ++at) {
    std::string changed = whole;
    changed[at] = static_cast<char>(changed[at] ^ (1 << at % 8));
    ASSERT_EQ(error_for(changed), Errc::store_corrupt) << at;
    ASSERT_EQ(error_for(whole.substr(0, at)), Errc::store_corrupt) << at;
  }
  EXPECT_EQ(error_for(whole + "\n"), Errc::store_corrupt);
  std::string newer = whole.substr(0, 11) + "\x04";
  const std::uint32_t checksum = crc32_of(newer);
  for (const int shift : {24, 16, 8, 0}) newer += static_cast<char>(checksum >> shift);
  EXPECT_EQ(error_for(newer), Errc::version_mismatch);
  EXPECT_FALSE(std::filesystem::exists(url.substr(7)));
}

TEST_F(BackupTest, WrongRecordsUnderRightChecksumsGiveAnErrorOrTheSameInventory) {
  backup::BlockReader reader(kFixtureArchive, {});
  reader.rewind();
  const std::string block(reader.next());
  const auto inventory = verify_backup(kFixtureArchive).value().shards;
  const std::string start = read_file(kFixtureArchive).substr(0, 20);
  for (std::size_t at = 0; at < block.size(); ++at) {
    for (const char byte : {'\0', '\x7f', '\xc6', '\xdd', '\xff'}) {
      std::string changed = block;
      changed[at] = byte;
      const std::uint32_t checksum = crc32_of(start.substr(0, 12) + start.substr(16) + changed);
      for (const int shift : {24, 16, 8, 0}) changed += static_cast<char>(checksum >> shift);
      std::filesystem::remove(archive);
      write_file(archive, start + changed);
      const auto info = verify_backup(archive);
      ASSERT_TRUE(info ? info->shards == inventory : info.error().code() == Errc::store_corrupt)
          << at;
    }
  }
}

}  // namespace
}  // namespace shardbus::store::test
