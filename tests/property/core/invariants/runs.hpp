// Runs a property for a range of seeds. SHARDBUS_RUNS multiplies their number.
#pragma once

#include <gtest/gtest.h>

#include <cstdint>
#include <cstdlib>

namespace shardbus::any_input {

template <class Subject>
void run_seeds(std::uint64_t seeds, int steps) {
  if (const char* times = std::getenv("SHARDBUS_RUNS")) seeds *= std::strtoull(times, nullptr, 10);
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    Subject subject(seed);
    for (int i = 0; i < steps; ++i) subject.step();
    ASSERT_FALSE(testing::Test::HasFailure()) << "seed " << seed;
  }
}

}  // namespace shardbus::any_input
