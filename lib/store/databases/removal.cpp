#include "store/databases/removal.hpp"

#include <algorithm>
#include <set>

#include "store/databases/change_log.hpp"
#include "store/databases/cut_over.hpp"
#include "store/databases/homes.hpp"
#include "store/databases/survivors.hpp"

namespace shardbus::store::databases {
namespace {

constexpr const char* kAnyEntitySql =
    "SELECT FROM shardbus.entities JOIN shardbus.types USING (type) WHERE cluster = $1 LIMIT 1";
constexpr const char* kAnyDeadLetterSql =
    "SELECT FROM shardbus.dead_letters JOIN shardbus.types USING (type) WHERE cluster = $1 LIMIT 1";

bool involves(const Move& move, std::uint32_t database) {
  return move.to == database ||
         std::ranges::any_of(move.from, [=](const auto& from) { return from.second == database; });
}

// Says what keeps the database in the directory; empty if nothing does.
std::string obstacle_in(const Directory& directory, std::uint32_t number, bool lost) {
  for (const auto& [type, move] : directory.moves) {
    if (involves(move, number) && !move.finished() && !lost)
      return "a move of " + type + " is unfinished; use --resume or --rollback, or --lost";
  }
  for (const auto& [type, homes] : directory.types) {
    if (const auto shards = std::ranges::count(homes, number); shards > 0) {
      return "it has " + std::to_string(shards) + " shards of " + type +
             (lost ? "; bring it back, or use `store restore --database`" : "; move them first");
    }
  }
  for (const auto& [type, move] : directory.moves) {
    if (involves(move, number) && !lost)
      return "it keeps a copy of " + type + "; use --drop-source first, or --lost if it is gone";
  }
  return {};
}

std::string obstacle_at(Fleet& fleet, std::uint32_t number) {
  try {
    Connection& db = fleet.at(number);
    if (db.query(kAnyEntitySql, {fleet.cluster()}).next())
      return "it has entities that the directory places elsewhere; if a failover has lost a move, "
             "repeat that and use --drop-source, and if `first` went back in time, "
             "drop it and use `store restore --database first`";
    if (!db.query(kAnyDeadLetterSql, {fleet.cluster()}).next()) return {};
    return "it has dead letters; redeliver them, and use `dead-letters --remove-through " +
           std::to_string((number + 1) * kDeadLetterStride - 1) + "`";
  } catch (const ResultError& error) {
    if (error.status().code() != Errc::store_unavailable) throw;
    fail(Errc::store_unavailable, error.status().text() + "; if it is gone for good, add --lost");
  }
}

// A target that has the leases of a leg and no `away` row for it was admitted after the source's
// commit. Without the source, nothing else proves the cut-over.
bool has_arrived(Fleet& fleet, const Leg& leg) {
  const auto [target, carried] = survey_with_leases(fleet.at(leg.to), fleet.cluster(), leg.type);
  const auto in_leg = [&](const auto& row) { return leg.roots.contains(root_of(row.first)); };
  return std::ranges::none_of(target.away, in_leg) && std::ranges::any_of(carried, in_leg);
}

void note_arrivals(Fleet& fleet, const std::string& type, std::uint32_t source) {
  for (const Leg& leg : remaining_legs(fleet.directory(), type)) {
    if (leg.from != source || !has_arrived(fleet, leg)) continue;
    for (const std::uint32_t root : leg.roots) fleet.directory().types.at(type)[root] = leg.to;
  }
}

// The directory may lag behind an interrupted cut-over. Tracing contacts only databases that have
// or had the shards, so it fails if the lost one may be their home.
void trace_moves(Fleet& fleet, std::uint32_t lost) {
  for (const auto& [type, move] : fleet.directory().moves) {
    try {
      if (!involves(move, lost)) continue;
      note_arrivals(fleet, type, lost);
      trace_move(fleet, type);
    } catch (const ResultError& error) {
      fail(error.status().code(), "a database that may have shards of " + type +
                                      " is needed to finish its move: " + error.status().text());
    }
  }
}

// Shards that came from the database, or were on their way to it, stay where they are.
void leave_move(Fleet& fleet, const std::string& type, std::uint32_t number) {
  Move& move = fleet.directory().moves.at(type);
  std::set<std::uint32_t> homes;
  for (const auto& [root, from] : move.from) homes.insert(fleet.directory().home(type, root));
  std::erase_if(move.from, [=](const auto& from) { return from.second == number; });
  if (!move.from.empty() && move.to != number) return;
  if (move.finished()) homes.clear();
  for (const std::uint32_t home : homes)
    ChangeLog::stop(fleet.at(home), survey(fleet.at(home), fleet.cluster(), type).type);
  forget_move(fleet, type);
}

}  // namespace

void forget_move(Fleet& fleet, const std::string& type) {
  Directory& directory = fleet.directory();
  directory.moves.erase(type);
  const std::vector<std::uint32_t>& homes = directory.types.at(type);
  if (std::ranges::count(homes, 0U) != std::ssize(homes)) return;
  unpin_layout(fleet.at(0), survey(fleet.at(0), fleet.cluster(), type).type);
  directory.types.erase(type);
}

void remove_database(Fleet& fleet, std::uint32_t number, bool lost) {
  Directory& directory = fleet.directory();
  Database& database = directory.databases.at(number);
  if (lost) trace_moves(fleet, number);
  if (number != 0) ask_survivors(fleet, number);
  std::string obstacle =
      number == 0 ? "it holds the directory" : obstacle_in(directory, number, lost);
  if (obstacle.empty() && !lost) obstacle = obstacle_at(fleet, number);
  if (!obstacle.empty())
    fail(Errc::invalid_argument, "database '" + database.name + "' must stay: " + obstacle);
  for (const auto& [type, move] : std::map(directory.moves)) {
    if (involves(move, number)) leave_move(fleet, type, number);
  }
  database = {};
  fleet.save();
}

}  // namespace shardbus::store::databases
