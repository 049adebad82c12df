// The entities of one shard by their ids. Owns them; they stay where they are.
#pragma once

#include <tsl/robin_set.h>

#include <cstddef>
#include <string_view>
#include <utility>
#include <vector>

#include "base/quick_hash.hpp"
#include "base/short_text.hpp"
#include "runtime/entity/cell.hpp"

namespace shardbus::runtime {

class CellMap {
 public:
  // `secret`: see quick_hash; clients choose ids.
  explicit CellMap(std::uint64_t secret) : cells_(0, Hash{secret}) {
    cells_.max_load_factor(0.8F);  // while it grows, it is 40 to 80% full
  }

  [[nodiscard]] Cell* find(std::string_view id) const {
    const auto found = cells_.find(id);
    return found == cells_.end() ? nullptr : found->get();
  }
  // Its id must be new.
  Cell& add(Cell::Owner cell) { return **cells_.insert(std::move(cell)).first; }
  [[nodiscard]] std::size_t size() const { return cells_.size(); }

  [[nodiscard]] auto begin() const { return cells_.begin(); }
  [[nodiscard]] auto end() const { return cells_.end(); }

  [[nodiscard]] Cell::Owner take(const Cell& cell) {
    const auto found = cells_.find(cell.id());
    Cell::Owner taken = std::move(const_cast<Cell::Owner&>(*found));  // it leaves with its key
    cells_.erase(found);
    return taken;
  }

 private:
  struct Hash {
    using is_transparent = void;
    std::size_t operator()(std::string_view id) const { return quick_hash(id, secret); }
    std::size_t operator()(const Cell::Owner& cell) const { return (*this)(cell->id()); }
    std::uint64_t secret = 0;
  };
  struct Same {
    using is_transparent = void;
    bool operator()(const Cell::Owner& cell, std::string_view id) const {
      return same_text(cell->id(), id);
    }
    bool operator()(std::string_view id, const Cell::Owner& cell) const {
      return same_text(cell->id(), id);
    }
    bool operator()(const Cell::Owner& a, const Cell::Owner& b) const {
      return same_text(a->id(), b->id());
    }
  };
  // With a part of each hash beside the pointer, so that only the wanted cell is looked at.
  tsl::robin_set<Cell::Owner, Hash, Same, std::allocator<Cell::Owner>, true> cells_;
};

}  // namespace shardbus::runtime
