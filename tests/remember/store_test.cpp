// The file and memory stores of remembered ids, through their public interface.
#include <fcntl.h>
#include <gmock/gmock.h>
#include <sys/file.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <filesystem>
#include <fstream>
#include <set>

#include "shardbus/remember_store.hpp"

namespace {
std::string synced;  // 'f' for each file and 'd' for each directory
bool sync_fails = false;
}  // namespace

// Replaces the C library's, because only a power failure would show a missing call.
extern "C" int fsync(int fd) {
  struct stat info {};
  ::fstat(fd, &info);
  synced += S_ISDIR(info.st_mode) ? 'd' : 'f';
  errno = EIO;
  return sync_fails ? -1 : static_cast<int>(::syscall(SYS_fsync, fd));
}

namespace shardbus::remember_test {
namespace {

namespace fs = std::filesystem;
using namespace std::string_literals;
using testing::HasSubstr;
using Ids = std::multiset<std::string>;
using Changes = std::vector<RememberChange>;

constexpr std::size_t kHeader = 16;
constexpr std::size_t kRecord = 15;  // with an id of four bytes

std::string read_file(const fs::path& path) {
  std::ifstream in(path, std::ios::binary);
  return {std::istreambuf_iterator<char>(in), {}};
}

void write_file(const fs::path& path, const std::string& bytes) {
  fs::remove(path);
  std::ofstream(path, std::ios::binary) << bytes;
}

RememberChange add(std::string id, std::uint32_t shard = 7) {
  return {"counter", shard, std::move(id), true};
}
RememberChange forget(std::string id) {
  return {"counter", 7, std::move(id), false};
}

// Enough dead records for a compaction.
Changes churn() {
  Changes changes(70, add(std::string(256, 'c')));
  changes.push_back(forget(changes[0].id));
  return changes;
}

Ids ids_in(RememberStore& store, std::uint32_t shard = 7, std::uint32_t count = 65536) {
  Ids ids;
  const auto loaded = store.load("counter", shard, count);
  for (const RememberedId& one : loaded.value()) ids.insert(one.id);
  return ids;
}

Ids numbered(std::size_t count) {
  Ids ids;
  while (ids.size() < count) ids.insert("id-" + std::to_string(ids.size()));
  return ids;
}

pid_t start_child(const std::function<void()>& body) {
  std::fflush(nullptr);
  const pid_t child = ::fork();
  if (child != 0) return child;
  EXPECT_NO_THROW(body());
  std::fflush(nullptr);
  ::_exit(testing::Test::HasFailure() ? 1 : 0);
}

int status_of(pid_t child) {
  int status = -1;
  ::waitpid(child, &status, 0);
  return status;
}

void set_limit(int resource, rlim_t value) {
  rlimit limit{};
  ::getrlimit(resource, &limit);
  limit.rlim_cur = value;
  ASSERT_EQ(::setrlimit(resource, &limit), 0);
}

struct Remembered : testing::Test {
  void SetUp() override {
    std::string name = testing::TempDir() + "shardbus-remember-XXXXXX";
    root = ::mkdtemp(name.data());
    file = root / "shardbus/counter/7.log";
    options = {.url = "file:" + root.string(), .fsync = FsyncPolicy::never};
  }
  void TearDown() override { fs::remove_all(root); }

  Result<std::shared_ptr<RememberStore>> try_open(const std::string& cluster = "shardbus") {
    log.clear();
    return open_remember_store(options, cluster, [this](LogLevel, auto event, auto text) {
      log.append(event).append(" ").append(text);
    });
  }
  std::shared_ptr<RememberStore> open() { return try_open().value(); }
  std::string refusal() {
    const auto opened = try_open();
    return opened ? "opened" : opened.error().message();
  }
  std::string ten_ids() {
    for (const std::string& id : numbered(10)) open()->write({add(id)}).check();
    return read_file(file);
  }

  fs::path root, file;
  RememberOptions options;
  std::string log;
};

TEST_F(Remembered, ChangesApplyInOrderAndFoldIntoFewerShards) {
  for (const std::string& url : {options.url, "memory"s}) {
    options.url = url;
    const auto store = open();
    EXPECT_EQ(ids_in(*store), Ids{});
    const Changes changes{add("a"),
                          forget("a"),
                          forget("b"),
                          add("b"),
                          add("c", 65535),
                          add("d", 8),
                          {"other", 7, "e", true}};
    for (int repeat = 0; repeat < 2; ++repeat) {
      store->write(changes).check();
      EXPECT_EQ(ids_in(*store), Ids{"b"});
      EXPECT_EQ(ids_in(*store, 3, 4), (Ids{"b", "c"}));
    }
    EXPECT_EQ(store->load("counter", 0, 4).value().at(0).shard, 8U);
    EXPECT_FALSE(store->load("counter", 0, 0));
  }
}

TEST_F(Remembered, ReadsAndWritesTheFixtureOfVersion1) {
  const std::string longest(256, 'x'), binary = "\0\xff\n"s;
  open()->write({add("alice"), add("bob"), add(""), add(binary), forget("bob"), add(longest)});
  const std::string fixture =
      read_file(SHARDBUS_TESTS "/remember/fixtures/v1/shardbus/counter/7.log");
  EXPECT_EQ(read_file(file), fixture);
  write_file(file, fixture);
  EXPECT_EQ(ids_in(*open()), (Ids{"alice", "", binary, longest}));
}

TEST_F(Remembered, H030EveryCutKeepsTheWholeRecords) {
  const std::string whole = ten_ids();
  for (std::size_t size = 0; size < whole.size(); ++size) {
    for (const std::size_t zeros : {0U, 4096U}) {
      SCOPED_TRACE(size);
      write_file(file, whole.substr(0, size) + std::string(zeros, '\0'));
      Ids kept = numbered(size < kHeader ? 0 : (size - kHeader) / kRecord);
      const std::size_t offset = size < kHeader ? 0 : kHeader + kept.size() * kRecord;
      open()->write({add("later")}).check();
      const std::string warning = file.string() + " offset=" + std::to_string(offset) + " ";
      EXPECT_EQ(log.starts_with("remember.torn_tail file=" + warning), offset != size + zeros);
      kept.insert("later");
      EXPECT_EQ(ids_in(*open()), kept);
      EXPECT_EQ(log, "");
    }
  }
}

TEST_F(Remembered, AnotherWritersTornTailIsRemovedEvenIfItsIdLooksLikeRecords) {
  const std::string whole = ten_ids();
  const auto store = open();
  store->write({add("id-10")}).check();
  open()->write({add(whole)}).check();
  fs::resize_file(file, fs::file_size(file) - 9);
  store->write({add("id-11")}).check();
  EXPECT_EQ(ids_in(*open()), numbered(12));
}

TEST_F(Remembered, DamageBeforeTheLastRecordIsRefusedAndNothingChanges) {
  const std::string whole = ten_ids();
  const auto running = open();
  const fs::path torn = file.parent_path() / "1.log";
  write_file(torn, whole + "x");
  for (std::size_t at = 0; at < whole.size() - kRecord; ++at) {
    std::string damaged = whole;
    damaged[at] ^= 0x40;
    write_file(file, damaged);
    const std::size_t offset = at < kHeader ? 0 : at - (at - kHeader) % kRecord;
    EXPECT_THAT(refusal(), HasSubstr("7.log is damaged at offset " + std::to_string(offset)));
    EXPECT_FALSE(running->load("counter", 7, 256));
    EXPECT_EQ(running->write({add("x"), add("y", 8)}).code(), Errc::store_corrupt);
    EXPECT_EQ(read_file(file), damaged);
  }
  EXPECT_EQ(read_file(torn), whole + "x");
  EXPECT_EQ(ids_in(*running, 8), Ids{"y"});
}

TEST_F(Remembered, AnIdLeavesItsOldShardOnlyWhenTheNewOneHasIt) {
  ten_ids();
  const auto store = open();
  const Changes move{add("id-9", 8), forget("id-9")};
  fs::create_directory(file.parent_path() / "8.log");
  EXPECT_FALSE(store->write(move));
  EXPECT_EQ(ids_in(*store), numbered(10));
  fs::remove(file.parent_path() / "8.log");
  store->write(move).check();
  EXPECT_EQ(ids_in(*store), numbered(9));
  EXPECT_EQ(ids_in(*store, 8), Ids{"id-9"});
}

TEST_F(Remembered, CompactionKeepsLiveIdsAndPermissions) {
  const std::string whole = ten_ids();
  const auto private_file = fs::perms::owner_read | fs::perms::owner_write;
  fs::permissions(file, private_file);
  const fs::path temporary = file.string() + ".tmp";
  fs::create_directory(temporary);
  open()->write(churn()).check();
  EXPECT_THAT(log, HasSubstr("remember.compaction_failed"));
  write_file(temporary, std::string(1000, '?'));  // as after a crash
  open()->write(churn()).check();
  EXPECT_EQ(read_file(file), whole);
  EXPECT_EQ(fs::status(file).permissions(), private_file);
  EXPECT_FALSE(fs::exists(temporary));
}

TEST_F(Remembered, EachPolicySyncsWhatItPromises) {
  const auto trace = [this](FsyncPolicy policy) {
    fs::remove_all(root / "shardbus");
    options.fsync = policy;
    synced.clear();
    const auto store = open();
    for (const Changes& changes : {Changes{add("a")}, Changes{add("b")}, churn()}) {
      synced += ' ';
      store->write(changes).check();
    }
    return synced;
  };
  EXPECT_THAT(trace(FsyncPolicy::always), testing::StartsWith("d dfd f fd"));
  EXPECT_EQ(trace(FsyncPolicy::on_compaction), "d d  fd");
  EXPECT_EQ(trace(FsyncPolicy::never), "   ");
}

TEST_F(Remembered, AFailedSyncMakesTheNextWriteReplaceTheFile) {
  const std::string whole = ten_ids();
  options.fsync = FsyncPolicy::always;
  const auto store = open();
  sync_fails = true;
  EXPECT_EQ(store->write({add("id-0")}).code(), Errc::store_unavailable);
  sync_fails = false;
  store->write({add("id-0")}).check();
  EXPECT_EQ(read_file(file), whole);
}

TEST_F(Remembered, ProcessesShareALogWhileItIsCompacted) {
  std::vector<pid_t> children(4);
  for (std::size_t first = 0; first < children.size(); ++first) {
    children[first] = start_child([&] {
      const auto store = open();
      for (std::size_t number = first; number < 400; number += 4) {
        const std::string id = "id-" + std::to_string(number);
        store->write({add(id)}).check();
        store->write(churn()).check();
        EXPECT_TRUE(ids_in(*store).contains(id));
      }
      EXPECT_EQ(log, "");
    });
  }
  for (const pid_t child : children) EXPECT_EQ(status_of(child), 0);
  EXPECT_EQ(ids_in(*open()), numbered(400));
  EXPECT_LT(fs::file_size(file), 50'000U);
}

TEST_F(Remembered, APausedWriterDoesNotBlockReaders) {
  ten_ids();
  const int fd = ::open(file.c_str(), O_RDWR);
  ASSERT_EQ(::flock(fd, LOCK_EX), 0);
  EXPECT_EQ(ids_in(*open()), numbered(10));
  ::close(fd);
}

TEST_F(Remembered, ManyShardsNeedFewDescriptors) {
  const pid_t child = start_child([&] {
    set_limit(RLIMIT_NOFILE, 48);
    Changes changes;
    for (std::uint32_t shard = 127; shard < 65536; shard += 128) changes.push_back(add("a", shard));
    open()->write(changes).check();
    EXPECT_EQ(ids_in(*open(), 0, 1).size(), changes.size());
  });
  EXPECT_EQ(status_of(child), 0);
}

TEST_F(Remembered, AWriteWithoutSpaceLeavesTheLogAsItWas) {
  const std::string whole = ten_ids();
  const pid_t child = start_child([&] {
    std::signal(SIGXFSZ, SIG_IGN);
    const auto store = open();
    set_limit(RLIMIT_FSIZE, whole.size() + kRecord + 5);
    EXPECT_THAT(store->write({add("id-a"), add("id-b")}).text(), HasSubstr("free some space"));
    set_limit(RLIMIT_FSIZE, 0);
    EXPECT_THAT(refusal(), HasSubstr("free some space"));
    EXPECT_EQ(read_file(file), whole);
    set_limit(RLIMIT_FSIZE, 1U << 20);
    store->write({add("id-10")}).check();
  });
  EXPECT_EQ(status_of(child), 0);
  EXPECT_EQ(ids_in(*open()), numbered(11));
}

TEST_F(Remembered, WhatIsReadOnlyIsRefusedAtOpen) {
  fs::permissions(root, fs::perms::all);
  const pid_t child = start_child([&] {
    ASSERT_TRUE(::geteuid() != 0 || ::setuid(65534) == 0);  // root may write anywhere
    ten_ids();
    for (fs::path path = file; path != root; path = path.parent_path()) {
      fs::permissions(path, fs::perms::owner_write, fs::perm_options::remove);
      EXPECT_THAT(refusal(), HasSubstr(path.string() + ": Permission denied; make it writable"));
      fs::permissions(path, fs::perms::owner_write, fs::perm_options::add);
    }
  });
  EXPECT_EQ(status_of(child), 0);
}

TEST_F(Remembered, NamesStayDistinctAndInsideTheDirectory) {
  options.url += "/a/b";
  const Ids names{".", "..", "../x", "x/y", "x%2fy", "X", "x", "x\0"s, std::string(64, '\xff')};
  for (const std::string& name : names) try_open(name).value()->write({{name, 0, name, true}});
  for (const std::string& name : names) {
    EXPECT_EQ(try_open(name).value()->load(name, 0, 256).value().at(0).id, name);
  }
  std::size_t logs = 0;
  for (const auto& entry : fs::recursive_directory_iterator(root)) {
    if (entry.is_directory()) continue;
    EXPECT_EQ(entry.path().parent_path().parent_path().parent_path(), root / "a/b");
    ++logs;
  }
  EXPECT_EQ(logs, names.size());
}

TEST_F(Remembered, BadArgumentsAreRefused) {
  ten_ids();
  EXPECT_EQ(open()->write({add("a"), add(std::string(257, 'x'))}).code(), Errc::invalid_argument);
  EXPECT_EQ(ids_in(*open()), numbered(10));
  options.url = "file:" + file.string();
  EXPECT_THAT(refusal(), HasSubstr("Not a directory"));
  for (const char* url : {"", "file:", "data", "file://data", "postgresql://u:secret@/d"}) {
    options.url = url;
    EXPECT_THAT(refusal(), HasSubstr("use file:DIRECTORY"));
    EXPECT_THAT(refusal(), Not(HasSubstr("secret")));
  }
}

}  // namespace
}  // namespace shardbus::remember_test
