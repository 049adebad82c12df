// Several PostgreSQL databases for one cluster: the directory that maps shards to them, and the
// moves that change it. lib/docs/database/databases.md is the operator's guide.
#pragma once

#include <algorithm>
#include <functional>
#include <map>

#include "shardbus/store.hpp"

namespace shardbus::store {

// Such as region=eu. Keys and values have 1 to 32 of a-z, 0-9, '.', '-' and '_'; at most 16 tags.
using Tags = std::map<std::string, std::string>;

// A database is known by its position in Directory::databases. The first is StoreOptions::url.
struct Database {
  std::string name;
  std::string url{};       // has no password, except the first in the result of read_directory
  std::string identity{};  // see Description
  Tags tags{};
  std::uint32_t connections = 0;  // of each node, 3..64; 0: its StoreOptions::connections

  // A removed database keeps its position, with empty fields.
  [[nodiscard]] bool removed() const { return name.empty(); }
  bool operator==(const Database&) const = default;
};

// What it does not mention stays as it is.
struct DatabaseChange {
  Tags tag{};
  std::vector<std::string> untag{};  // keys
  std::optional<std::uint32_t> connections{};
};

// The directory contains these numbers.
enum class MovePhase : std::uint8_t { moving = 0, moved = 1, rolling_back = 2, rolled_back = 3 };

// It is on record until the copies that it left behind are dropped.
struct Move {
  MovePhase phase = MovePhase::moving;
  std::uint32_t to = 0;
  std::map<std::uint32_t, std::uint32_t> from{};  // by root shard
  std::string cause{};       // why the autopilot began it; empty: an operator did
  std::int64_t time_ms = 0;  // when it began, in Unix time; 0: unknown

  [[nodiscard]] bool finished() const {
    return phase == MovePhase::moved || phase == MovePhase::rolled_back;
  }
  bool operator==(const Move&) const = default;
};

struct SHARDBUS_EXPORT Directory {
  std::uint64_t version = 0;  // 0: none is stored
  std::vector<Database> databases{};
  // The database of each root shard. Other types are in the first database.
  std::map<std::string, std::vector<std::uint32_t>, std::less<>> types{};
  std::map<std::string, Move, std::less<>> moves{};  // by type
  // A type that is listed has rows only in databases with all of these tags.
  std::map<std::string, Tags, std::less<>> confined{};

  [[nodiscard]] bool allows(std::string_view type, std::uint32_t database) const {
    const auto needs = confined.find(type);
    const Database& one = databases.at(database);
    return !one.removed() &&
           (needs == confined.end() || std::ranges::includes(one.tags, needs->second));
  }
  [[nodiscard]] std::uint32_t home(std::string_view type, std::uint32_t shard) const;
  [[nodiscard]] std::uint32_t home_of(std::string_view type, std::string_view id) const;
  bool operator==(const Directory&) const = default;
};

// The dead letters of database n are numbered from n times this.
inline constexpr std::uint64_t kDeadLetterStride = 1'000'000'000'000;

struct MoveOptions {
  bool dry_run = false;        // counts, and changes nothing
  std::uint32_t batch = 2000;  // rows; 2..50'000
  milliseconds rest{0};        // after each batch of the copy and of the verification
  // Fails with config_mismatch unless the directory still has this version.
  std::optional<std::uint64_t> version{};
  std::string cause{};  // see Move; the autopilot resumes a move that has one
};

// Of the shards that go from one database to another. They are cut over together.
struct MoveProgress {
  enum class Stage : std::uint8_t { counting, copying, verifying, cutting_over, dropping, done };

  Stage stage = Stage::counting;
  std::string from{};
  std::string to{};  // empty for a drop
  std::uint32_t shards = 0;
  std::uint64_t scanned = 0;   // rows of the type that this stage has read
  std::uint64_t total = 0;     // and how many there were at the start
  std::uint64_t entities = 0;  // of these shards, found by the last complete scan
  std::uint64_t rows = 0;      // likewise
  std::uint64_t written = 0;   // rows copied or removed
  milliseconds pause{0};       // the longest for which the source's commits had to wait
};

// Where a shard's lease is to be used from now on.
struct Relocation {
  std::uint32_t database = 0;
  std::uint64_t epoch = 0;  // 0: the lease has ended
};

}  // namespace shardbus::store

namespace shardbus {

// The Store that open_store gives for PostgreSQL is also one of these. That Store's reads and
// `repartition` find the right database. Its `acquire`, `renew` and `commit` use the first one,
// because a lease and a repeated commit belong to one database: use `database` for the others.
//
// Threads, ownership and errors: as for Store.
class SHARDBUS_EXPORT DatabaseSet {
 public:
  virtual ~DatabaseSet() = default;

  // May be out of date. A database grants no lease and takes no write for a shard that it lacks.
  [[nodiscard]] virtual std::uint32_t home(const std::string& type, std::uint32_t shard) const = 0;
  // Whether the directory lists the type, which fixes its shard count.
  [[nodiscard]] virtual bool lists(const std::string& type) const = 0;
  // Never null. Keep it only for the length of a call: the set's destructor waits for it.
  [[nodiscard]] virtual std::shared_ptr<Store> database(std::uint32_t number) const = 0;
  // Asks a database that refused these fences whether their shards have moved, and updates `home`.
  // A move keeps a lease valid under a new epoch, without any other owner in between.
  virtual void follow(std::uint32_t database, std::vector<store::Fence> fences,
                      Store::Done<std::vector<store::Relocation>> done) = 0;
  // Lets moves see that this owner (Owner::key) reaches their target. They wait for that.
  virtual void announce(std::uint64_t owner) = 0;
};

// Changes the directory and moves shards, whether or not nodes are running. One works on a cluster
// at a time. If a call fails or its process dies, every shard is still served from one database.
//
// Threads: one at a time. Every call blocks, and calls `progress` on its own thread.
// Errors: all calls throw ResultError with invalid_argument (nothing has changed), config_mismatch,
// store_corrupt (the verification failed), or an error of open_store or Store.
class SHARDBUS_EXPORT DatabaseAdmin {
 public:
  using Progress = std::function<void(const store::MoveProgress&)>;

  virtual ~DatabaseAdmin() = default;

  // With the shards where they are now, even if a move was interrupted.
  virtual store::Directory directory() = 0;
  // Adds an empty database, or changes the URL of one. The URL must have no password.
  virtual void add(const std::string& name, const std::string& url) = 0;

  // No `shards` means all. Each call ends every transfer with a progress of Stage::done.
  virtual void move(const std::string& type, const std::vector<std::uint32_t>& shards,
                    const std::string& to, const store::MoveOptions& options,
                    const Progress& progress) = 0;
  virtual void resume(const std::string& type, const store::MoveOptions& options,
                      const Progress& progress) = 0;
  // Returns the shards of the type's last move, with everything that was written since.
  virtual void roll_back(const std::string& type, const store::MoveOptions& options,
                         const Progress& progress) = 0;
  // Removes the copies that a finished move or rollback left behind.
  virtual void drop(const std::string& type, const store::MoveOptions& options,
                    const Progress& progress) = 0;
  // Takes a database that has no shards, kept copies or dead letters out of the directory, and
  // deletes nothing in it. `lost`: it need not answer, and its copies and letters are given up.
  virtual void remove(const std::string& name, bool lost);
  // These two refuse if a confined type would then have shards or kept copies in a database that
  // lacks its tags. No `tags` lifts the confinement.
  virtual void configure(const std::string& name, const store::DatabaseChange& change);
  virtual void confine(const std::string& type, const store::Tags& tags);
};

// `options.url` is the first database; its first call connects. Errors: invalid_argument.
SHARDBUS_EXPORT Result<std::unique_ptr<DatabaseAdmin>> open_database_admin(
    const StoreOptions& options, const std::string& cluster);
// DatabaseAdmin::directory for a store of any kind, with `url` as that of the first database.
// Blocks, and changes nothing.
SHARDBUS_EXPORT Result<store::Directory> read_directory(const std::string& url,
                                                        const std::string& cluster);

}  // namespace shardbus
