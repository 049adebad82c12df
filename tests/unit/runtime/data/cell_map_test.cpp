#include "runtime/entity/cell_map.hpp"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace shardbus::runtime {
namespace {

std::string id_of(int number) {
  return std::string(static_cast<std::size_t>(number % 256), 'x') + std::to_string(number);
}

TEST(CellMapTest, FindsEachByItsIdWhereverOthersComeAndGo) {
  constexpr int kCells = 2000;
  CellMap map(7);
  std::vector<const Cell*> cells;
  for (int i = 0; i < kCells; ++i) cells.push_back(&map.add(Cell::make(id_of(i))));
  const auto odd = [&](const Cell& cell) { return (cell.id().back() - '0') % 2 == 1; };
  std::vector<Cell::Owner> taken;
  for (const Cell* cell : cells) {
    if (odd(*cell)) taken.push_back(map.take(*cell));
  }
  EXPECT_EQ(taken.size(), kCells / 2);
  EXPECT_EQ(map.size(), kCells / 2);
  for (int i = 0; i < kCells; ++i) {
    EXPECT_EQ(map.find(id_of(i)), i % 2 == 1 ? nullptr : cells[static_cast<std::size_t>(i)]);
  }
  for (const Cell::Owner& cell : taken) EXPECT_TRUE(odd(*cell));
}

TEST(CellMapTest, KeepsAnyBytesAsAnId) {
  const std::string zeros("\0a\0", 3);
  CellMap map(7);
  const Cell& cell = map.add(Cell::make(zeros));
  EXPECT_EQ(cell.id(), zeros);
  EXPECT_EQ(map.find(zeros), &cell);
  EXPECT_EQ(map.find(std::string("\0a", 2)), nullptr);
}

}  // namespace
}  // namespace shardbus::runtime
