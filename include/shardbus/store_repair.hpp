// What an operator does to a PostgreSQL database; see lib/docs/recover/database-failures.md.
//
// Except for detach_store, the calls work on the one database of `options.url`, whether or not
// nodes are running.
// Threads: safe from any; they block. Errors: those of open_store, and unknown_outcome.
#pragma once

#include <map>

#include "shardbus/store.hpp"

namespace shardbus {

// Declares the server's data to be the truth for all clusters in the database. Nodes discard what
// they hold in memory, and refuse every server that lacks this declaration. Gives the time
// since a node last wrote to it; 0 if unknown.
// Errors: also invalid_argument if the URL names several hosts.
SHARDBUS_EXPORT Result<milliseconds> accept_store_history(const StoreOptions& options);

// Gives what accept_store_history would, and changes nothing.
SHARDBUS_EXPORT Result<milliseconds> time_since_last_write(const StoreOptions& options);

// Creates the schema or brings it up to date, and gives its version. Each of `roles` gets the
// rights that a node needs. Errors: also invalid_argument for an unknown role, before any change.
SHARDBUS_EXPORT Result<std::uint32_t> migrate_store(const StoreOptions& options,
                                                    const std::vector<std::string>& roles = {});

// Makes every lease of the cluster end within `options.lease_time`, unless it is renewed, and
// gives the number that were longer. Errors: also config_mismatch if the cluster has no data.
SHARDBUS_EXPORT Result<std::uint64_t> clear_store_leases(const StoreOptions& options,
                                                         const std::string& cluster);

// Makes a dump or snapshot independent of its original, and gives its new identity. `options.url`
// is the copy of the first database, and `copies` has the URL of each other copy by its name in the
// directory. It watches them for up to `options.lease_time`, and may be repeated after any error.
// Errors: also invalid_argument; config_mismatch if one is an original or is being written to.
SHARDBUS_EXPORT Result<std::string> detach_store(
    const StoreOptions& options, const std::string& cluster,
    const std::map<std::string, std::string>& copies = {});

}  // namespace shardbus
