// A tool's own connections to the databases of one cluster. Errors are thrown as ResultError.
#pragma once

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
  [[nodiscard]] const DriverOptions& options() const { return options_; }
  [[nodiscard]] DirectoryRecord& directory() { return directory_; }
  // Running nodes adopt only a version above theirs, which a failover may have lost. The copies in
  // the databases that were contacted tell how high that was.
  void save() { store_directory(at(0), cluster(), directory_, lost_version_); }
  // Whether the directory must be saved again for that.
  [[nodiscard]] bool is_behind() const {
    return lost_version_ != 0 && lost_version_ >= directory_.version;
  }

  // Whether the directory has this database, and it was not removed.
  [[nodiscard]] bool lists(std::uint32_t number) const;
  Connection& at(std::uint32_t number);
  // Connects to a database that is not in the directory yet, creates its schema if there is none,
  // and sets its identity. The connection lasts until the next call.
  Connection& examine(Database& database);

 private:
  struct Link {
    DriverOptions options;
    std::unique_ptr<Connection> db{};
    std::string identity{};
  };

  std::unique_ptr<Link> connect(DriverOptions options);
  void lock_out_others(Link& link);

  DriverOptions options_;
  Work work_;
  DirectoryRecord directory_;
  std::uint64_t loaded_version_ = 0, lost_version_ = 0;
  std::map<std::uint32_t, std::unique_ptr<Link>> links_;
  std::unique_ptr<Link> examined_;
};

// Ends a transaction in which a statement gave up waiting for a lock. False after other errors.
bool roll_back_if_locked(Connection& db);

// A connection with the settings of a tool. `options` must outlive it.
std::unique_ptr<Connection> connect_tool(const DriverOptions& options, Work work = Work::any);
// Excludes other tools that change the cluster's databases, until the connection ends.
void lock_for_tool(Connection& db, const DriverOptions& options);

}  // namespace shardbus::store::databases
