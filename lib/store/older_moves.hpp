// What the databases of PostgreSQL know about moves by a tool before 0.4.0. "The floor of epochs"
// in README.md has the design.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

namespace shardbus::store {

// Those of one type in one database.
struct OlderMoves {
  [[nodiscard]] bool has_traces() const { return !families.empty(); }
  // The lapse once the traces are dated. `floor` is the first database's, and no older than they
  // are. Each start raises that floor, so the result exceeds all starts that came before them.
  [[nodiscard]] std::uint64_t lapse_at(std::uint64_t floor) const {
    return has_traces() ? std::max(lapse, floor + 1) : lapse;
  }

  std::int64_t type = 0;
  std::uint64_t lapse = 0;         // of the moves that have been dated
  std::string families{}, sums{};  // of the traces, as SQL arrays; both are empty without any
};

// A second base of the RowDatabase of PostgreSQL. Both calls read in its transaction.
class OlderMoveReader {
 public:
  virtual ~OlderMoveReader() = default;
  // See postgresql::read_older_moves.
  virtual OlderMoves older_moves(const std::string& type, bool is_added,
                                 const std::vector<std::uint32_t>& roots) = 0;
  virtual std::uint64_t epoch_floor() = 0;
};

// The roots whose home is `database`.
inline std::vector<std::uint32_t> roots_in(const std::vector<std::uint32_t>& homes,
                                           std::size_t database) {
  std::vector<std::uint32_t> roots;
  for (std::uint32_t root = 0; root < homes.size(); ++root) {
    if (homes[root] == database) roots.push_back(root);
  }
  return roots;
}

}  // namespace shardbus::store
