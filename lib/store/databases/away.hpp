// What a database says about the shards that it does not have. These rows decide where a shard is;
// the directory only says where to ask first. Errors are thrown as ResultError.
//
// A move first gives the target an `arriving` row for each root. It cuts over by giving the source
// a row with the same ticket. Whoever sees that one may remove the target's, so a move that dies
// at any point leaves each shard with exactly one database.
#pragma once

#include <set>

#include "store/databases/directory_table.hpp"

namespace shardbus::store::databases {

// Under this root, which no type that can split has, the first database keeps a copy of the newest
// partition map in the others. A cluster that starts while one of them is down needs it.
inline constexpr std::uint32_t kMapCopyRoot = kFamilyStride - 1;

struct Away {
  std::uint32_t database = 0;  // has the shard, or had it more recently
  std::uint64_t ticket = 0;
  bool arriving = false;
  bool kept = false;          // this database may still have rows of the shard
  std::int64_t quiet_ms = 0;  // until then, a node may read them under its lease

  // Whether a cut-over wrote it, which took the shard's leases to `database`.
  [[nodiscard]] bool is_departure() const { return !arriving && ticket % 2 == 1; }
};

// Of one type in one database.
struct Survey {
  std::int64_t type = 0;  // its number there; 0: unknown
  std::string layout;
  std::uint32_t shard_count = 0;       // 0 unless the layout uses the standard hash
  std::map<std::uint32_t, Away> away;  // by root
};

// Whether a database refused a call because it lacks the shard.
inline bool is_moved_error(const Status& error) {
  return error.cause() == postgresql::kCauseShardMoved;
}

// 0 unless the layout uses the standard hash.
std::uint32_t shards_of_layout(const std::string& layout);

Survey survey(Connection& db, const std::string& cluster, const std::string& type);
// The roots of the families that were ever leased there, or that have come with a lease.
std::set<std::uint32_t> leased_roots(Connection& db, std::int64_t type);
// Lets the target of a cut-over serve its shards. Repeating it has no effect.
void admit(Connection& db, const std::string& cluster, const std::string& type,
           std::uint64_t ticket);

// The first and last epoch of a lease that moves have carried, by shard.
using Carried = std::map<std::uint32_t, std::pair<std::uint64_t, std::uint64_t>>;
// Both from one snapshot, as a cut-over changes them together.
std::pair<Survey, Carried> survey_with_leases(Connection& db, const std::string& cluster,
                                              const std::string& type);

}  // namespace shardbus::store::databases
