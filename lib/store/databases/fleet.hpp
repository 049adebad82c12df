// A tool's own connections to the databases of one cluster. Errors are thrown as ResultError.
#pragma once

#include "store/databases/away.hpp"

namespace shardbus::store::databases {

// Connects on first use. Unless it is read-only, each connection holds a lock that keeps other
// tools out of that database, and ends with the session that does the work.
class Fleet {
 public:
  // Connects to the first database, and loads the directory.
  explicit Fleet(const DriverOptions& first);

  [[nodiscard]] const std::string& cluster() const { return options_.cluster; }
  [[nodiscard]] DirectoryRecord& directory() { return directory_; }
  void save() { store_directory(at(0), cluster(), directory_); }

  Connection& at(std::uint32_t number);
  // Connects to a database that is not in the directory yet, creates its schema if there is none,
  // and sets its identity. The connection lasts until the next call.
  Connection& examine(Database& database);

  // Corrects the directory, in memory, for the cut-overs of a move that has not finished. Unless it
  // is read-only, it also lets their targets serve the shards.
  void trace(const std::string& type);

 private:
  struct Link {
    DriverOptions options;
    std::unique_ptr<Connection> db{};
    std::string identity{};
  };

  std::unique_ptr<Link> connect(DriverOptions options);
  void lock_out_others(Link& link);

  DriverOptions options_;
  DirectoryRecord directory_;
  std::map<std::uint32_t, std::unique_ptr<Link>> links_;
  std::unique_ptr<Link> examined_;
};

// Ends a transaction in which a statement gave up waiting for a lock. False after other errors.
bool roll_back_if_locked(Connection& db);

// A connection with the settings of a tool. `options` must outlive it.
std::unique_ptr<Connection> connect_tool(const DriverOptions& options);
// Excludes other tools that change the cluster's databases, until the connection ends.
void lock_for_tool(Connection& db, const DriverOptions& options);

}  // namespace shardbus::store::databases
