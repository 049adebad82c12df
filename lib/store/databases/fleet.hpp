// A tool's own connections to the databases of one cluster. Errors are thrown as ResultError.
#pragma once

#include <set>

#include "store/databases/away.hpp"

namespace shardbus::store::databases {

// With `lookups`, a read-only connection keeps the server's settings, which a pooler would pass on
// to its other clients.
enum class Work : std::uint8_t { any, lookups };

// Connects on first use. Unless it is read-only, each connection holds a lock that keeps other
// tools out of that database, and ends with the session that does the work.
class Fleet {
 public:
  // Connects to the first database, and loads the directory.
  explicit Fleet(const DriverOptions& first, Work work = Work::any);

  [[nodiscard]] const std::string& cluster() const { return options_.cluster; }
  [[nodiscard]] DirectoryRecord& directory() { return directory_; }
  // Running nodes adopt only a version above theirs, which a failover may have lost. The copies in
  // the databases that were contacted tell how high that was.
  void save() { store_directory(at(0), cluster(), directory_, lost_version_); }
  // Whether the directory must be saved again for that.
  [[nodiscard]] bool is_behind() const {
    return lost_version_ != 0 && lost_version_ >= directory_.version;
  }

  Connection& at(std::uint32_t number);
  // Connects to a database that is not in the directory yet, creates its schema if there is none,
  // and sets its identity. The connection lasts until the next call.
  Connection& examine(Database& database);

  struct Search {
    // Fails if any shard is homeless.
    void require_homes() const;

    std::string type;
    std::set<std::uint32_t> homeless{};  // no database serves them, so they stay as listed
    std::set<std::pair<std::uint32_t, std::uint64_t>> arrivals{};  // unadmitted, with the ticket
  };

  // Corrects the directory, in memory, by what the databases say about these roots of a listed
  // type. Even without a move on record it may be wrong, because a failover can lose a whole move.
  Search follow(const std::string& type, const std::vector<std::uint32_t>& roots);
  // Follows the shards of a move that has not finished. Unless it is read-only, it also lets their
  // targets serve them.
  void trace(const std::string& type);

 private:
  struct Link {
    DriverOptions options;
    std::unique_ptr<Connection> db{};
    std::string identity{};
  };

  [[nodiscard]] bool lists(std::uint32_t number) const;
  std::unique_ptr<Link> connect(DriverOptions options);
  void lock_out_others(Link& link);

  DriverOptions options_;
  Work work_;
  DirectoryRecord directory_;
  std::uint64_t loaded_version_ = 0, lost_version_ = 0;
  std::map<std::uint32_t, std::unique_ptr<Link>> links_;
  std::unique_ptr<Link> examined_;
};

// What one database has of a type.
struct Holding {
  Holding(Fleet& fleet, std::uint32_t number, const std::string& type);
  // Whether `former` gave the shard away with a lease, and this one lacks that. An added database
  // has no `away` row for a shard whose arrival it has lost. The first always has one.
  [[nodiscard]] bool has_lost(std::uint32_t root, const Holding& former) const;

  std::uint32_t database;
  Survey found;
  std::set<std::uint32_t> leased;  // see leased_roots
};

std::vector<std::uint32_t> roots_of(const Move& move);
std::vector<std::uint32_t> roots_below(std::size_t count);

// Ends a transaction in which a statement gave up waiting for a lock. False after other errors.
bool roll_back_if_locked(Connection& db);

// A connection with the settings of a tool. `options` must outlive it.
std::unique_ptr<Connection> connect_tool(const DriverOptions& options, Work work = Work::any);
// Excludes other tools that change the cluster's databases, until the connection ends.
void lock_for_tool(Connection& db, const DriverOptions& options);

}  // namespace shardbus::store::databases
