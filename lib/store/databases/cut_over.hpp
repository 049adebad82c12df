// Changes which database may serve some shards of a type; see away.hpp. Errors are thrown as
// ResultError.
#pragma once

#include <set>

#include "store/databases/fleet.hpp"
#include "store/databases/row_table.hpp"

namespace shardbus::store::databases {

// Shards that go from one database to another together.
struct Leg {
  std::string type;
  std::uint32_t shard_count = 0;
  std::uint32_t from = 0;
  std::uint32_t to = 0;
  std::set<std::uint32_t> roots{};
};

// What is left of the move, in the direction of its phase.
std::vector<Leg> remaining_legs(const Directory& directory, const std::string& type);

// Fails if a database has lost its part of an earlier move, so that the copy could overwrite the
// shards' newest rows.
void require_one_home(Fleet& fleet, const Leg& leg);

class CutOver {
 public:
  // Fixes the type's layout in both databases, and keeps the target from serving the shards.
  CutOver(Fleet& fleet, const Leg& leg);

  [[nodiscard]] Side& source() { return source_; }
  [[nodiscard]] Side& target() { return target_; }

  // Fails unless every node with a lease on the type shows that it can reach the target.
  void await_nodes(const std::function<void()>& meanwhile);
  // Starts a transaction in which the source's commits wait. The server ends it, and the
  // connection, if this process is silent for `silence`. False: commits were busy for too long.
  bool freeze(milliseconds silence);
  void thaw();
  // While frozen, and the target has every row. The leases go along, under their next epochs.
  void complete();

 private:
  void carry_lapse();
  void carry_leases();

  Fleet& fleet_;
  const Leg& leg_;
  const std::string roots_;  // as an SQL array
  Side source_, target_;
  const std::uint64_t ticket_;
};

// Lets a type's layout change again.
void unpin_layout(Connection& db, std::int64_t type);

}  // namespace shardbus::store::databases
