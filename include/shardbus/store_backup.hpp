// Backups of a cluster's stored data, as lib/docs/database/backup.md describes them.
//
// Threads: safe from any; every function blocks. Memory use does not grow with the data.
#pragma once

#include <functional>

#include "shardbus/databases.hpp"

namespace shardbus {

// The rows of one shard, including those of the shards that were split off it.
struct ShardInventory {
  std::string type;
  std::optional<std::uint32_t> shard{};  // none: the type has a custom partitioner
  std::uint64_t entities = 0;            // erased ones too, which keep their revision
  std::uint64_t events = 0;
  std::uint64_t operations = 0;
  std::uint64_t outbox = 0;
  std::uint64_t reminders = 0;
  std::uint64_t remembered = 0;
  std::uint64_t dead_letters = 0;
  std::uint64_t bytes = 0;  // in the archive
  std::uint64_t checksum = 0;

  friend bool operator==(const ShardInventory&, const ShardInventory&) = default;
};

struct BackupInfo {
  std::uint32_t format = 0;
  std::string cluster{};
  std::int64_t time_ms = 0;              // of the snapshot, in Unix time by the store's clock
  std::vector<std::string> databases{};  // their URLs, without passwords
  std::uint64_t bytes = 0;               // of the file
  // States and events that failed their checksum in the store. They are kept as they were.
  std::uint64_t damaged = 0;
  std::vector<ShardInventory> shards{};  // those with rows, by type and shard
};

// Called about once per MiB with the bytes written or read so far; may be empty. Returning false
// ends the work with store_unavailable.
using BackupProgress = std::function<bool(std::uint64_t bytes)>;

// Writes the data as of one moment, while nodes may keep running. `path` appears only when it is
// complete. Errors: those of open_store; config_mismatch (`path` exists, or the store has nothing
// of `cluster`); store_unavailable (also for the file).
SHARDBUS_EXPORT Result<BackupInfo> backup_store(const StoreOptions& options,
                                                const std::string& cluster, const std::string& path,
                                                const BackupProgress& progress = {});

// The same into an open, blocking descriptor such as a pipe, which stays the caller's. After an
// error, what was written is no valid archive. Ignore SIGPIPE to get an error if the reader ends.
SHARDBUS_EXPORT Result<BackupInfo> stream_backup(const StoreOptions& options,
                                                 const std::string& cluster, int descriptor,
                                                 const BackupProgress& progress = {});

// Reads and checks a whole archive. Errors: store_unavailable (it cannot be read), store_corrupt,
// version_mismatch (a newer format).
SHARDBUS_EXPORT Result<BackupInfo> verify_backup(const std::string& path,
                                                 const BackupProgress& progress = {});

// The name, tags and pool size of each database in an archive, and the confined types. It has no
// databases if none of these was set. Errors: those of verify_backup, for the archive's start.
SHARDBUS_EXPORT Result<store::Directory> read_backup_settings(const std::string& path);

// Verifies an archive, then loads it into one database, in one transaction. An empty `cluster`
// means the archive's. If it fails after it began to write, nodes refuse the database until a
// restore succeeds. Errors: those of verify_backup and open_store; config_mismatch (the database
// has data of the cluster); unknown_outcome (the last commit got no answer).
SHARDBUS_EXPORT Result<BackupInfo> restore_store(const std::string& path,
                                                 const StoreOptions& options,
                                                 const std::string& cluster = {},
                                                 const BackupProgress& progress = {});

// One of a cluster's several PostgreSQL databases. The URLs must have no password.
struct LostDatabase {
  std::string name;   // in the directory, or "first"
  std::string url{};  // of its empty replacement; empty: the URL that it had. Not for "first"
  // Only for "first": where the other databases are; empty: where the archive says.
  std::vector<std::string> survivors{};
};

// Loads the shards that one lost database had last, while nodes may keep running. `options.url` is
// the first database, or its empty replacement. The other databases keep their later writes, so a
// message between them and this one may be lost or take effect twice. Returns the inventory of the
// whole archive. Errors: those of restore_store and DatabaseAdmin; config_mismatch (it is not
// lost).
SHARDBUS_EXPORT Result<BackupInfo> restore_database(const std::string& path,
                                                    const StoreOptions& options,
                                                    const LostDatabase& lost,
                                                    const std::string& cluster = {},
                                                    const BackupProgress& progress = {});

}  // namespace shardbus
