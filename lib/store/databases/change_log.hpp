// The keys of the rows that change in the source of a move. Triggers note them, and run only while
// a move needs them. Errors are thrown as ResultError.
#pragma once

#include <set>

#include "store/databases/row_table.hpp"

namespace shardbus::store::databases {

class ChangeLog {
 public:
  struct Page {
    std::map<std::size_t, std::set<RowKey>> keys;  // by position in RowTable::all
    std::string entries = "{";                     // their numbers, for `consume`
    std::size_t size = 0;
  };

  explicit ChangeLog(Side& source) : source_(source) {}

  // Every change that commits from now on is noted.
  void start();
  // Noting ends by itself some minutes after the last call, so that an abandoned move does not
  // fill the disk. Fails if it may have ended.
  void keep_alive();
  Page read(std::uint32_t limit);
  // Call it once the rows have been copied. Later changes of them have entries of their own.
  void consume(const Page& page);
  // How many of these rows have no entry.
  std::uint64_t unchanged(std::size_t table, std::span<const RowKey> keys);

  // Switches the triggers off, unless another move needs them.
  static void stop(Connection& db, std::int64_t type);

 private:
  Side& source_;
};

}  // namespace shardbus::store::databases
