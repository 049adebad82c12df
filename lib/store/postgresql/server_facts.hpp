// Reads what tells one server from another. Errors are thrown as ResultError.
#pragma once

#include "store/history.hpp"
#include "store/postgresql/connection.hpp"

namespace shardbus::store::postgresql {

// Gives its run and timeline; both are 0 before schema version 3.
History::Server identify(Connection& db, const DriverOptions& options);
// See ServerMark::system.
std::uint64_t read_system(Connection& db);
// Adds the last commit of each writer of the cluster, and gives the time of the latest; 0: none.
std::int64_t read_commits(Connection& db, const DriverOptions& options, History::Server& server);
bool is_standby(Connection& db);
// Whether logical replication writes to its tables.
bool is_subscriber(Connection& db);
// From now on, a user without the WAL functions gets the last timeline that was recorded.
// It needs the schema's owner.
void tolerate_hidden_wal(Connection& db);

}  // namespace shardbus::store::postgresql
