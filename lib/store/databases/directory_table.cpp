#include "store/databases/directory_table.hpp"

#include "shardbus/codec.hpp"
#include "store/custody.hpp"
#include "store/databases/settings.hpp"
#include "store/url.hpp"

namespace shardbus::store::databases {
namespace {

// Format 2 may list removed databases. Format 3 may have tags and pool sizes, which an older tool
// would ignore and erase. Each is written only then, so that older releases can read the others.
constexpr std::uint32_t kDirectoryFormat = 3;

struct DirectoryHeader {
  std::uint32_t format = 0;
  MSGPACK_DEFINE_MAP(format)
};

struct StoredDatabase {
  std::string name, url, identity;
  Tags tags;
  std::uint32_t connections = 0;
  MSGPACK_DEFINE_MAP(name, url, identity, tags, connections)
};

struct StoredMove {
  std::uint8_t phase = 0;
  std::uint32_t to = 0;
  std::map<std::uint32_t, std::uint32_t> from;
  // Optional in every format: an older tool that erases them only makes the move an operator's.
  std::string cause;
  std::int64_t time_ms = 0;
  MSGPACK_DEFINE_MAP(phase, to, from, cause, time_ms)
};

struct StoredDirectory {
  std::uint32_t format = 1;
  std::vector<StoredDatabase> databases;
  std::map<std::string, std::vector<std::uint32_t>> types;
  std::map<std::string, StoredMove> moves;
  std::map<std::string, Tags> confined;
  std::optional<std::uint64_t> older_tool_version;  // such a tool erases it, which gives it away
  MSGPACK_DEFINE_MAP(format, databases, types, moves, confined, older_tool_version)
};

std::string encode_directory(const DirectoryRecord& directory) {
  StoredDirectory stored;
  stored.older_tool_version = directory.older_tool_version;
  if (std::ranges::any_of(directory.databases, &Database::removed)) stored.format = 2;
  for (const Database& one : directory.databases) {
    stored.databases.push_back({one.name, one.url, one.identity, one.tags, one.connections});
    if (!one.tags.empty() || one.connections != 0 || !directory.confined.empty()) stored.format = 3;
  }
  stored.confined.insert(directory.confined.begin(), directory.confined.end());
  stored.types.insert(directory.types.begin(), directory.types.end());
  for (const auto& [type, move] : directory.moves)
    stored.moves[type] = {static_cast<std::uint8_t>(move.phase), move.to, move.from, move.cause,
                          move.time_ms};
  return std::string(pack(stored));
}

bool is_consistent(const StoredDirectory& stored) {
  const auto exists = [&](std::uint32_t number) {
    return number < stored.databases.size() && !stored.databases[number].name.empty();
  };
  bool valid = exists(0) && stored.databases.size() <= kDatabasesMax;
  for (const StoredDatabase& one : stored.databases) valid = valid && is_pool_size(one.connections);
  for (const auto& [type, homes] : stored.types)
    valid = valid && !homes.empty() && std::ranges::all_of(homes, exists);
  for (const auto& [type, move] : stored.moves) {
    const auto homes = stored.types.find(type);
    valid = valid && homes != stored.types.end() && exists(move.to) &&
            move.phase <= static_cast<std::uint8_t>(MovePhase::rolled_back);
    for (const auto& [root, from] : move.from)
      valid = valid && root < homes->second.size() && exists(from);
  }
  return valid;
}

DirectoryRecord decode_directory(std::uint64_t version, std::string_view content) {
  if (const auto header = unpack<DirectoryHeader>(content);
      header && header->format > kDirectoryFormat) {
    fail(Errc::version_mismatch, "the directory of databases has format " +
                                     std::to_string(header->format) + "; use a newer shardbus");
  }
  const auto stored = unpack<StoredDirectory>(content);
  if (!stored || !is_consistent(*stored))
    fail(Errc::store_corrupt, "the table shardbus.directory is damaged; restore its row");
  DirectoryRecord directory{{version}, stored->older_tool_version.value_or(version)};
  for (const StoredDatabase& one : stored->databases)
    directory.databases.push_back({one.name, one.url, one.identity, one.tags, one.connections});
  directory.confined.insert(stored->confined.begin(), stored->confined.end());
  directory.types.insert(stored->types.begin(), stored->types.end());
  for (const auto& [type, move] : stored->moves)
    directory.moves[type] = {static_cast<MovePhase>(move.phase), move.to, move.from, move.cause,
                             move.time_ms};
  return directory;
}

}  // namespace

DirectoryRecord load_directory(Connection& db, const std::string& cluster, std::uint64_t known) {
  Rows row = db.query(
      "SELECT version, content FROM shardbus.directory WHERE cluster = $1 AND version > $2",
      {cluster, known});
  return row.next() ? decode_directory(row.u64(0), row.view(1)) : DirectoryRecord();
}

void store_directory(Connection& db, const std::string& cluster, DirectoryRecord& directory,
                     std::uint64_t above) {
  const std::uint64_t next = std::max(directory.version, above) + 1;
  Rows stored = db.query(
      "INSERT INTO shardbus.directory AS d VALUES ($1, $2, $3) ON CONFLICT (cluster) DO UPDATE "
      "SET version = $2, content = $3 WHERE d.version = $4 RETURNING version",
      {cluster, next, encode_directory(directory), directory.version});
  if (!stored.next())
    fail(Errc::config_mismatch, "another command changed the directory of databases; try again");
  directory.version = next;
}

void mark_as_added(Connection& db, const std::string& cluster, const DirectoryRecord& directory) {
  db.query(
      "INSERT INTO shardbus.directory VALUES ($1, greatest($3::bigint, 1), $2) "
      "ON CONFLICT (cluster) DO UPDATE SET version = excluded.version, content = $2",
      {cluster, encode_directory(directory), directory.version});
}

std::string load_receipt(Connection& db, const std::string& cluster) {
  Rows row = db.query("SELECT layout FROM shardbus.types WHERE cluster = $1 AND name = $2",
                      {cluster, std::string(kReceiptType)});
  return row.next() ? row.bytes(0) : "";
}

std::uint32_t database_named(const Directory& directory, const std::string& name) {
  std::string names;
  for (std::uint32_t number = 0; number < directory.databases.size(); ++number) {
    if (directory.databases[number].removed()) continue;
    if (directory.databases[number].name == name) return number;
    names += (number == 0 ? "" : ", ") + directory.databases[number].name;
  }
  fail(Errc::invalid_argument, "there is no database '" + redact_store_url(name) +
                                   "'; use one of " + names +
                                   ", or check --cluster and `store databases`");
}

void require_no_password(const std::string& url) {
  if (has_password(url)) {
    fail(Errc::invalid_argument,
         "the URL '" + redact_store_url(url) +
             "' has a password, which the directory must not store; put it into the password "
             "file (~/.pgpass or PGPASSFILE) of every node and of this command");
  }
}

void require_first(const Directory& directory, const std::string& identity,
                   const std::string& location) {
  if (directory.databases.empty() || directory.databases.front().identity == identity) return;
  fail(Errc::config_mismatch, location + " was added to another database of this cluster; use " +
                                  "the first one, " + directory.databases.front().url);
}

}  // namespace shardbus::store::databases
