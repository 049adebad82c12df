// What the remaining databases know about a lost one. Errors are thrown as ResultError.
#pragma once

#include <set>

#include "store/databases/direct_link.hpp"
#include "store/databases/fleet.hpp"

namespace shardbus::store::databases {

// Leaves a copy of the directory in those of these databases that answer, for the day when the
// first is lost.
void copy_directory(Fleet& fleet, const std::set<std::uint32_t>& numbers);
void copy_directory_to_all(Fleet& fleet);

// Corrects the fleet's directory for moves between that database and the added ones that answer,
// which a failover of the first may have forgotten.
void ask_survivors(Fleet& fleet, std::uint32_t lost);
// Decides, in the fleet's memory, where unfinished moves from or to a lost database left shards.
void settle_moves(Fleet& fleet, std::uint32_t lost);

// All databases but the first, which is lost. Other tools are kept out of them.
class Survivors {
 public:
  // Follows the copies of the directory from these URLs. `required`: each must have one.
  Survivors(DriverOptions first, const std::vector<std::string>& urls, bool required);

  [[nodiscard]] const std::vector<Database>& databases() const { return newest_.databases; }
  // Fails if one of them works with a first database that still answers.
  void require_orphaned();
  // A copy may be out of date, so this asks each database for its shards. The first gets the rest.
  DirectoryRecord rebuild_directory();
  void keep_copy(const DirectoryRecord& directory);

 private:
  void visit(const std::string& url, bool required);
  void complete_cut_overs(Connection& source);
  void add_shards_of(std::uint32_t number, Directory& directory);
  Connection& at(std::uint32_t number) { return links_.at(databases().at(number).identity)->db(); }

  DriverOptions first_;
  DirectoryRecord newest_;
  std::map<std::string, std::unique_ptr<DirectLink>> links_;  // by identity
  std::map<std::string, std::string> visited_;                // why a URL was of no use
  std::set<std::uint32_t> numbers_;
};

}  // namespace shardbus::store::databases
