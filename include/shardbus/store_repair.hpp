// What an operator does after a failure of PostgreSQL; see bin/docs/database-failures.md.
//
// Both calls work on the one database of `options.url`, whether or not nodes are running.
// Threads: safe from any; they block. Errors: those of open_store, and unknown_outcome.
#pragma once

#include "shardbus/store.hpp"

namespace shardbus {

// Declares the server's data to be the truth for all clusters in the database. Nodes discard what
// they hold in memory, and refuse every server that lacks this declaration. Gives the time
// since a node last wrote to it; 0 if unknown.
// Errors: also invalid_argument if the URL names several hosts.
SHARDBUS_EXPORT Result<milliseconds> accept_store_history(const StoreOptions& options);

// Makes every lease of the cluster end within `options.lease_time`, unless it is renewed, and
// gives the number that were longer. Errors: also config_mismatch if the cluster has no data.
SHARDBUS_EXPORT Result<std::uint64_t> clear_store_leases(const StoreOptions& options,
                                                         const std::string& cluster);

}  // namespace shardbus
