// Finds the database that serves each shard, by asking a tool's databases; see away.hpp. Errors are
// thrown as ResultError.
#pragma once

#include <set>

#include "store/databases/fleet.hpp"

namespace shardbus::store::databases {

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

struct HomeSearch {
  // Fails if any shard is homeless.
  void require_homes() const;

  std::string type;
  std::set<std::uint32_t> homeless{};  // no database serves them, so they stay as listed
  std::set<std::pair<std::uint32_t, std::uint64_t>> arrivals{};  // unadmitted, with the ticket
};

// Corrects the directory, in memory, by what the databases say about these roots of a listed
// type. Even without a move on record it may be wrong, because a failover can lose a whole move.
HomeSearch follow_shards(Fleet& fleet, const std::string& type,
                         const std::vector<std::uint32_t>& roots);
// Follows the shards of a move that has not finished. Unless the fleet is read-only, it also lets
// their targets serve them.
void trace_move(Fleet& fleet, const std::string& type);
// Repeats the moves that the first database has lost, to those added ones that answer; see
// lost_moves.hpp. A read-only fleet only corrects its directory, in memory.
void recover_lost_moves(Fleet& fleet);

std::vector<std::uint32_t> roots_of(const Move& move);
std::vector<std::uint32_t> roots_below(std::size_t count);

}  // namespace shardbus::store::databases
