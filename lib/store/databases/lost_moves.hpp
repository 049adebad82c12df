// Finds and repeats the cut-overs that the first database has lost in a failover. It would
// otherwise serve its old copy of shards that live elsewhere. Errors are thrown as ResultError.
//
// A cut-over gives the target each lease with the next epoch. A new timeline ends the first
// database's leases, and raises its floor above that epoch. So if it has such a floor and only
// lower epochs, nothing was written to its copy since the failover.
#pragma once

#include <set>

#include "store/databases/directory_table.hpp"

namespace shardbus::store::databases {

// The families of one type that came to an added database by a move, and that it serves.
struct Arrivals {
  std::string layout;
  std::map<std::uint32_t, std::uint64_t> epochs;  // the highest that each root came with
};
using ArrivalsByType = std::map<std::string, Arrivals>;

// Families that the first database serves too, although the added one got them later.
struct LostMove {
  std::string type;
  Arrivals unused{};                    // its copy of these has had no lease since
  std::set<std::uint32_t> contested{};  // both copies may have writes that the other lacks
};

// Without a floor, `find_lost_moves` can find no unused family.
bool has_epoch_floor(Connection& first);
ArrivalsByType read_arrivals(Connection& added, const std::string& cluster);
// Call it after `read_arrivals`, so that a cut-over between the two is not taken for a lost one.
std::vector<LostMove> find_lost_moves(Connection& first, const std::string& cluster,
                                      const ArrivalsByType& arrivals);
// Lists the unused families in their database. Unless the type has a move on record, it records
// this one, so that the old copy can be dropped.
void record_lost_move(Directory& directory, const LostMove& move, std::uint32_t database);
// Gives the families away that are still unused, and counts them. Repeating it has no effect.
std::size_t repeat_departure(Connection& first, const DriverOptions& options, const LostMove& move,
                             std::uint32_t database);

}  // namespace shardbus::store::databases
