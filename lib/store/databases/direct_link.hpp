// A tool's connection to a database that no directory vouches for, so that Fleet cannot reach it.
// Errors are thrown as ResultError.
#pragma once

#include "store/databases/fleet.hpp"

namespace shardbus::store::databases {

class DirectLink {
 public:
  // Changes nothing in the database.
  explicit DirectLink(DriverOptions options, Work work = Work::any);

  [[nodiscard]] Connection& db() { return *db_; }
  [[nodiscard]] const DriverOptions& options() const { return options_; }
  // Empty if it had no schema.
  [[nodiscard]] const std::string& identity() const { return identity_; }
  // Version 0 if it has none.
  [[nodiscard]] DirectoryRecord directory();
  // Takes the lock that Fleet takes, until the connection ends.
  void lock_out_others();

 private:
  DriverOptions options_;
  std::unique_ptr<Connection> db_;
  std::string identity_;
};

}  // namespace shardbus::store::databases
