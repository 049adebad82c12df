// One entity. An idle one must stay small, so its id follows in the same allocation and everything
// that only a busy one needs is in Work.
#pragma once

#include <cstdint>
#include <memory>
#include <new>
#include <string_view>

#include "core/entity/entity_state.hpp"
#include "shardbus/entity.hpp"

namespace shardbus::runtime {

struct Work;
using core::EntityState;

struct Cell {
  struct Free {
    void operator()(Cell* cell) const {
      cell->~Cell();
      ::operator delete(cell);
    }
  };
  using Owner = std::unique_ptr<Cell, Free>;

  static Owner make(std::string_view id) {
    void* const memory = ::operator new(sizeof(Cell) + id.size());
    id.copy(static_cast<char*>(memory) + sizeof(Cell), id.size());
    return Owner(new (memory) Cell{.id_size = static_cast<std::uint16_t>(id.size())});
  }

  [[nodiscard]] std::string_view id() const {
    return {reinterpret_cast<const char*>(this + 1), id_size};
  }

  [[nodiscard]] core::Phase phase() const { return life.phase(); }

  Work* work = nullptr;
  std::unique_ptr<Entity> entity{};  // in this process only; belongs to the executing turn, if any
  std::uint32_t usage = 0;           // handle in the type's UsageOrder
  const std::uint16_t id_size = 0;
  core::Life life{};
};

}  // namespace shardbus::runtime
