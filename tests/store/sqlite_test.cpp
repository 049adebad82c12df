// Faults of the file and the disk.
#include <fcntl.h>
#include <gmock/gmock.h>
#include <sys/file.h>
#include <sys/resource.h>

#include <fstream>

#include "store/caller.hpp"
#include "store/databases.hpp"

namespace shardbus::store::test {
namespace {

using testing::HasSubstr;

class Sqlite : public testing::Test {
 public:
  using enum Outcome;

  void SetUp() override {
    a.store = open_url(url);
    fence = a.own(0);
    a.commit({{fence, {put("first-id", 1, "a state"), append("y", 1, "an event")}}});
  }

  std::string close_and_read() {
    a.store = nullptr;
    return read_file(path);
  }

  void expect_refused(Errc code, const std::string& words) const {
    const std::string before = read_file(path) + read_file(path + "-wal");
    const Status error = open_error(url);
    EXPECT_EQ(error.code(), code) << error.text();
    EXPECT_THAT(error.text(), HasSubstr(words));
    EXPECT_THAT(error.text(), HasSubstr(path));
    EXPECT_TRUE(read_file(path) + read_file(path + "-wal") == before);
  }

  TemporaryFolder folder;
  std::string path = folder / "my data.db";
  std::string url = "sqlite:" + path;
  Caller a;
  Fence fence;
};

TEST_F(Sqlite, MV28_ASecondOpenerIsSentToPostgresql) {
  std::filesystem::create_symlink(path, folder / "symbolic");
  std::filesystem::create_hard_link(path, folder / "hard");
  for (const std::string& name : {path, folder / "symbolic", folder / "hard"}) {
    EXPECT_THAT(open_error("sqlite://" + name).text(), HasSubstr("PostgreSQL"));
  }
  // Had that dropped SQLite's own locks, another process could delete the log.
  const int file = open(path.c_str(), O_RDWR);
  struct flock probe {};
  probe.l_type = F_WRLCK;
  fcntl(file, F_OFD_GETLK, &probe);
  EXPECT_EQ(probe.l_type, F_RDLCK);
  a.store = nullptr;
  EXPECT_EQ(flock(file, LOCK_EX | LOCK_NB), 0);  // as another process would
  expect_refused(Errc::config_mismatch, "PostgreSQL");
  close(file);
}

TEST_F(Sqlite, MV42_AfterACrashTheDataIsBackAndAllLeasesHaveEnded) {
  a.acquire({"cart", 1, "", 0, true});
  for (const char* suffix : {"", "-wal"}) {
    std::filesystem::copy(path + suffix, folder / "crashed" + suffix);
  }
  Caller b{open_url("sqlite:" + folder / "crashed"), 2};
  EXPECT_EQ(b.state("first-id"), "a state");
  EXPECT_EQ(b.check(fence), stale);
  EXPECT_EQ(b.own(1).epoch, 2);
  EXPECT_EQ(b.store->describe().identity, a.store->describe().identity);
}

TEST_F(Sqlite, AToolReadsBesideTheNodeAndCreatesNothing) {
  Caller tool{open_store({.url = url}, "shardbus", StoreAccess::read_only).value()};
  EXPECT_EQ(tool.state("first-id"), "a state");
  EXPECT_EQ(tool.summary().at(0).leases, 1);
  EXPECT_THAT(tool.start_acquire({}).status().text(), HasSubstr("read-only"));
  a.store = nullptr;
  EXPECT_EQ(tool.summary().at(0).leases, 0);
  EXPECT_EQ(open_error(url + "2", StoreAccess::read_only).code(), Errc::store_unavailable);
  EXPECT_FALSE(std::filesystem::exists(path + "2"));
}

TEST_F(Sqlite, ClustersDoNotSeeEachOther) {
  a.store = nullptr;
  Caller other{open_store({.url = url}, "other").value()};
  EXPECT_EQ(other.write(other.own(0), put("first-id", 1, "its own")), committed);
  EXPECT_EQ(other.state("first-id"), "its own");
}

TEST_F(Sqlite, AForeignNewerOrReadOnlyFileStaysUntouched) {
  run_sqlite(path, "UPDATE meta SET version = 5");
  const std::string with_log = read_file(path);
  const std::string log = read_file(path + "-wal");
  a.store = nullptr;
  expect_refused(Errc::version_mismatch, "schema version 5");
  EXPECT_FALSE(std::filesystem::exists(path + "-wal"));
  write_file(path, with_log);
  write_file(path + "-wal", log);
  expect_refused(Errc::version_mismatch, "schema version 5");
  write_file(path, "");
  expect_refused(Errc::store_corrupt, "-wal");
  std::filesystem::remove(path + "-wal");
  run_sqlite(path, "CREATE TABLE recipes (name)");
  expect_refused(Errc::store_corrupt, "not a shardbus database");
  write_file(path, std::string(5000, 'x'));
  expect_refused(Errc::store_corrupt, "not a database");
  std::filesystem::permissions(path, std::filesystem::perms::owner_read);
  expect_refused(Errc::store_unavailable, "read-only");
  EXPECT_THAT(open_error("sqlite:" + folder / "no/x").text(), HasSubstr("No such file"));
  EXPECT_THAT(open_error("sqlite:" + folder / ".").text(), HasSubstr("not a regular file"));
}

TEST_F(Sqlite, ATruncatedOrCorruptFileStaysUntouched) {
  const std::string good = close_and_read();
  std::vector<std::string> files{good.substr(0, 1), good.substr(0, 100), good.substr(0, 8192),
                                 good.substr(0, good.size() - 1)};
  for (std::size_t page = 0; page < good.size(); page += 4096) {
    files.push_back(std::string(good).replace(page, 4096, 4096, '\x55'));
  }
  files.emplace_back(good)[good.rfind("first-id")] ^= 1;
  for (const std::string& file : files) {
    write_file(path, file);
    expect_refused(Errc::store_corrupt, "backup");
  }
}

TEST_F(Sqlite, AFlippedByteFailsItsEntityAlone) {
  std::string file = close_and_read();
  file[file.find("a state")] ^= 1;
  file[file.rfind("an event")] ^= 1;
  write_file(path, file);
  a.store = open_url(url);
  const auto loaded = a.start_load({{"cart", "first-id"}, {"cart", "y"}, {"cart", "z"}}).get();
  EXPECT_EQ(loaded.at(0).fault.code(), Errc::store_corrupt);
  EXPECT_EQ(loaded.at(1).fault.code(), Errc::store_corrupt);
  EXPECT_TRUE(loaded.at(2).fault.ok());
  EXPECT_THROW(a.events("y"), ResultError);
}

TEST_F(Sqlite, AFileThatCannotGrowRefusesTheCommitUntilItCan) {
  const auto commit = a.next({{fence, {put("first-id", 2, std::string(2 << 20, 'v'))}}});
  rlimit before{};
  getrlimit(RLIMIT_FSIZE, &before);
  const rlimit small{1 << 20, before.rlim_max};
  setrlimit(RLIMIT_FSIZE, &small);
  const Status full = a.send(commit).status();
  setrlimit(RLIMIT_FSIZE, &before);
  EXPECT_EQ(full.code(), Errc::store_unavailable);
  EXPECT_THAT(full.text(), HasSubstr("full"));
  EXPECT_EQ(a.state("first-id"), "a state");
  EXPECT_EQ(a.send(commit).get(), Outcomes{committed});
}

// That program's checkpoint could be writing them at the same moment.
TEST_F(Sqlite, NoSpaceIsReservedForPagesThatAnotherProgramCommitted) {
  const auto size = std::filesystem::file_size(path);
  run_sqlite(path, "CREATE TABLE other AS SELECT zeroblob(50000)");
  EXPECT_EQ(a.write(fence, put("z", 1, "v")), committed);
  EXPECT_EQ(std::filesystem::file_size(path), size);
}

TEST_F(Sqlite, NothingIsAcknowledgedIntoADeletedFile) {
  for (const std::string& name : {path, path + "-wal"}) {
    std::filesystem::rename(name, folder / "away");
    EXPECT_THAT(a.start_write(fence, put("z", 1, "v")).status().text(), HasSubstr("deleted"));
    std::filesystem::rename(folder / "away", name);
  }
  EXPECT_EQ(a.write(fence, put("z", 1, "v")), committed);
}

// Of the ids 1 to `rows`, each has a reminder, and each in `every` is due at time 1.
class SqliteBacklog : public Sqlite {
 public:
  void fill(int rows, int every, int outbox_every = 0, int outbox_shard = 0) {
    const std::string ids =
        "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < " +
        std::to_string(rows) + ") SELECT 1, CAST(printf('%07d', i) AS BLOB), ";
    run_sqlite(path, "DELETE FROM reminders; DELETE FROM outbox; INSERT INTO reminders " + ids +
                         "x'00', 0, x'', 1 + (i % " + std::to_string(every) +
                         " > 0), 0, x'', x'' FROM n; INSERT INTO outbox " + ids + "1, " +
                         std::to_string(outbox_shard) +
                         ", x'', 0, x'', x'', x'', x'', x'' FROM n WHERE i % " +
                         std::to_string(outbox_every) + " = 0");
  }

  // SQLite's cache is far smaller than these tables, so the bytes read measure its work.
  static double bytes_read() {
    std::string label;
    double bytes = 0;
    std::ifstream("/proc/self/io") >> label >> bytes;
    return bytes;
  }

  // Reads all pages, within this many times the size of the file.
  void expect_due(int count, double passes, std::uint32_t limit = 1000) {
    const double end =
        bytes_read() + passes * static_cast<double>(std::filesystem::file_size(path));
    DueQuery query{"cart", {0}, 1, {}, limit};
    for (auto page = a.due(query); !page.empty() && bytes_read() <= end; page = a.due(query)) {
      for (const std::string& id : page) {
        ASSERT_LT(query.after, id);
        query.after = id;
        --count;
      }
    }
    EXPECT_LE(bytes_read(), end);
    EXPECT_EQ(count, 0);
  }
};

TEST_F(SqliteBacklog, NoIdIsLostOrRepeatedWhereTheSearchChangesItsIndex) {
  for (const int every : {1, 2, 10, 30}) {
    fill(4200, every, 7);
    for (const std::uint32_t limit : {17U, 1000U})
      expect_due(4200 / every + 600 - 600 / every, 1000, limit);
  }
}

TEST_F(SqliteBacklog, FullSizeOverdueRemindersAreReadAboutOnce) {
  for (const int every : {1, 25}) {
    fill(1'000'000, every);
    expect_due(1'000'000 / every, 3);
  }
}

TEST_F(SqliteBacklog, FullSizeRemindersThatAreNotDueAreNotRead) {
  for (const int every : {2'000'000, 10'000}) {
    fill(1'000'000, every);
    expect_due(1'000'000 / every, 0.05);
  }
}

TEST_F(SqliteBacklog, FullSizeOutboxIsReadAboutOnce) {
  fill(1'000'000, 100, 1);
  expect_due(1'000'000, 3);
  fill(1'000'000, 100, 1, 1);
  expect_due(10'000, 3);
}

}  // namespace
}  // namespace shardbus::store::test
