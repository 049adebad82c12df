// The traces that moves by a tool before 0.4.0 leave beside the moved rows. They commit with the
// cut-over, so no failover of another database can take them back. "The floor of epochs" in
// ../README.md has the design. Errors are thrown as ResultError.
#pragma once

#include "store/postgresql/connection.hpp"

namespace shardbus::store::postgresql {

// In the ticket of a cut-over whose source has no such trace. Older tickets are below it.
inline constexpr std::uint64_t kTracelessTicket = std::uint64_t{1} << 62U;

// It is 0 if no family has a trace, and below 2^52. `is_added` is false for the first database.
std::uint64_t digest_older_moves(Connection& db, std::int64_t type, bool is_added);
// Whether that is above 0 for any type of the cluster.
bool has_older_moves(Connection& db, const std::string& cluster, bool is_added);
// Whether this release has once brought each of the roots, an SQL array, to that added database.
// Any other gets a trace with its first grant.
bool has_vouched_for(Connection& db, std::int64_t type, const std::string& roots);
// For a database that was just restored alone. It vouches for its families, and gives each type a
// trace if an older tool may have moved the rows.
void restore_traces(Connection& db, const std::string& cluster, bool has_older_moves);

}  // namespace shardbus::store::postgresql
