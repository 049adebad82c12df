#include "core/output/bisection.hpp"

#include <gtest/gtest.h>

#include <set>

#include "base/random.hpp"

namespace shardbus::core::bisection_test {
namespace {

// Gives the number of commits.
std::size_t search(std::size_t writes, const std::set<std::size_t>& bad) {
  Bisection bisection;
  std::set<std::size_t> blamed;
  std::size_t commits = 0;
  for (std::size_t first = 0; first < writes; ++commits) {
    const std::size_t sent = std::min(writes - first, bisection.limit());
    if (bad.lower_bound(first) == bad.lower_bound(first + sent)) {
      bisection.on_committed(sent);
      first += sent;
    } else if (bisection.on_refused(sent)) {
      blamed.insert(first++);
    }
  }
  EXPECT_EQ(blamed, bad);
  return commits;
}

TEST(Bisection, FindsOneWriteInLogarithmicTime) {
  for (std::size_t bad = 0; bad < 256; ++bad) EXPECT_LE(search(256, {bad}), 1U + 2 + 8);
}

TEST(Bisection, BlamesExactlyTheRefusedWrites) {
  Random random(1);
  std::set<std::size_t> bad;
  while (bad.size() < 100) {
    bad.insert(random.below(100));
    search(100, bad);
  }
  EXPECT_LE(search(100, bad), 100U + 2 * 7);
}

}  // namespace
}  // namespace shardbus::core::bisection_test
