// Takes databases and moves out of the directory. Errors are thrown as ResultError.
#pragma once

#include "store/databases/fleet.hpp"

namespace shardbus::store::databases {

// Ends the record of a move, in memory. A type that is back in the first database gets
// its shard count released there, and is no longer listed.
void forget_move(Fleet& fleet, const std::string& type);

// Marks a database without shards as removed, and saves the directory. Its contents stay: the rows
// in `away` must go on refusing nodes whose directory is out of date. `lost`: it need not answer,
// and the moves on record go on without it.
void remove_database(Fleet& fleet, std::uint32_t number, bool lost);

}  // namespace shardbus::store::databases
