#include "store/sqlite/schema.hpp"

#include <sys/stat.h>

namespace shardbus::store::sqlite {
namespace {

constexpr std::int64_t kApplicationId = 0x53425553;  // "SBUS"
constexpr std::int64_t kSmallestPage = 512;
// Checking reads the whole file, which must not hold up the start for long.
constexpr std::int64_t kFullCheckBytes = 32 << 20;
constexpr std::int64_t kQuickCheckBytes = 256 << 20;

std::int64_t size_of_file(const std::string& path) {
  struct stat info {};
  return ::stat(path.c_str(), &info) == 0 ? info.st_size : 0;
}

[[noreturn]] void refuse_file(const DriverOptions& options, const std::string& reason) {
  fail(Errc::store_corrupt,
       options.location + " " + reason + "; check the path, or restore a backup");
}

void create_schema(Connection& connection) {
  Transaction transaction(connection, Transaction::Mode::write);
  connection.script(schema_sql(1));
  connection.script(
      ("PRAGMA application_id = " + std::to_string(kApplicationId) + "; PRAGMA user_version = 1")
          .c_str());
  transaction.commit();
}

void upgrade_schema(Connection& connection) {
  Transaction transaction(connection, Transaction::Mode::write);
  for (std::uint32_t version = schema_version(connection); version < kNewestVersion; ++version)
    connection.script(schema_sql(version + 1));
  transaction.commit();
}

std::string text_of(Connection& connection, const char* sql) {
  Rows rows = connection.query(sql);
  return rows.next() ? rows.bytes(0) : "";
}

void check_pages(Connection& connection, const DriverOptions& options, std::int64_t size) {
  if (size > kQuickCheckBytes) return;
  const char* sql = size > kFullCheckBytes ? "PRAGMA quick_check(1)" : "PRAGMA integrity_check(1)";
  if (text_of(connection, sql) != "ok") refuse_file(options, "is corrupt (PRAGMA integrity_check)");
}

void start_writing(Connection& connection, const DriverOptions& options) {
  if (text_of(connection, "PRAGMA journal_mode = WAL") != "wal") {
    fail(Errc::store_unavailable,
         options.location + " cannot use a write-ahead log; put it on a local file system");
  }
  connection.script("PRAGMA cache_size = -32768; PRAGMA secure_delete = FAST");
  connection.manage_log();
  Transaction transaction(connection, Transaction::Mode::write);
  connection.run("UPDATE leases SET held = 0 WHERE held");
  transaction.commit();
  connection.checkpoint_on_close(true);
}

}  // namespace

std::string prepare_file(Connection& connection, const DriverOptions& options) {
  const std::string path = sqlite3_db_filename(connection.handle(), "main");
  const std::int64_t size = size_of_file(path);
  const bool has_log = size_of_file(path + "-wal") > 0;
  // SQLite would take some of these for an empty database, and delete the log.
  if (size < kSmallestPage && (size > 0 || has_log)) {
    refuse_file(options,
                size > 0 ? "is truncated or not a database" : "is empty, but its -wal file is not");
  }
  // Without a log, a checkpoint only removes the side files that opening creates.
  connection.checkpoint_on_close(!has_log);
  connection.script("PRAGMA synchronous = FULL; PRAGMA cell_size_check = ON");
  if (connection.number("PRAGMA application_id") == 0 &&
      connection.number("PRAGMA user_version") == 0 &&
      connection.number("SELECT count(*) FROM sqlite_master") == 0) {
    if (options.read_only) {
      fail(Errc::store_unavailable, options.location + " is empty; start a node on it first");
    }
    create_schema(connection);
  }
  if (connection.number("PRAGMA application_id") != kApplicationId) {
    refuse_file(options, "is not a shardbus database");
  }
  check_schema_version(options.location, connection.number("PRAGMA user_version"), kIndexesVersion);
  check_schema_version(options.location, connection.number("SELECT max(version) FROM meta"),
                       kIndexesVersion);
  if (!has_log && size_of_file(path) % connection.number("PRAGMA page_size") != 0) {
    refuse_file(options, "is truncated");
  }
  std::string identity = text_of(connection, "SELECT identity FROM meta");
  if (identity.size() != 32 ||
      identity.find_first_not_of("0123456789abcdef") != std::string::npos) {
    refuse_file(options, "has a corrupt identity");
  }
  if (!options.read_only) {
    check_pages(connection, options, size);
    if (schema_version(connection) < kNewestVersion) upgrade_schema(connection);
    start_writing(connection, options);
  }
  return identity;
}

std::uint32_t schema_version(Connection& connection) {
  if (connection.number("SELECT 1 FROM sqlite_master WHERE name = 'migrations'") == 0) return 1;
  return static_cast<std::uint32_t>(connection.number("SELECT max(version) FROM migrations"));
}

void raise_epoch_floor(Connection& connection, std::uint64_t epoch) {
  connection.run("UPDATE epoch_floor SET epoch = ?1 WHERE epoch < ?1", {sql_bound(epoch)});
}

bool is_restoring(Connection& connection, const DriverOptions& options) {
  return schema_version(connection) > 1 &&
         connection.number("SELECT 1 FROM restores WHERE cluster = ?", {options.cluster}) != 0;
}

}  // namespace shardbus::store::sqlite
