// The traces that moves by a tool before 0.4.0 leave beside the moved rows, and the lapse that
// replaces them. Traces commit with the cut-over, so no failover of another database can take them
// back. "The floor of epochs" in ../README.md has the design. Errors are thrown as ResultError.
#pragma once

#include "base/model/epoch_floor.hpp"
#include "store/older_moves.hpp"
#include "store/postgresql/connection.hpp"

namespace shardbus::store::postgresql {

// In the ticket of a cut-over by this release, which leaves no trace. Older tickets are below it.
inline constexpr std::uint64_t kTracelessTicket = std::uint64_t{1} << 62U;

// `type` is 0 if the database does not know it. `is_added` is false for the first database. `roots`
// may name shards whose home it is, which then count even before their first lease or their
// admission.
OlderMoves read_older_moves(Connection& db, std::int64_t type, bool is_added,
                            const std::vector<std::uint32_t>& roots = {});
// Replaces those traces by `moves.lapse_at(floor)`, unless another process has dated them all.
void date_older_moves(Connection& db, const OlderMoves& moves, std::uint64_t floor);
void raise_lapse(Connection& db, std::int64_t type, std::uint64_t lapse);
// For a database that was just restored alone, with the result of load_share.
void restore_older_moves(Connection& db, const std::string& cluster,
                         const std::optional<Lapses>& lapses);

}  // namespace shardbus::store::postgresql
