// Counts a sample of keys by shard: distinct keys, and lines as a measure of traffic.
#pragma once

#include <cstdint>
#include <cstdio>
#include <string>
#include <vector>

namespace shardbusctl {

struct KeySample {
  std::vector<std::uint64_t> keys;     // by shard
  std::vector<std::uint64_t> traffic;  // by shard
  std::string hottest;
  std::uint64_t hottest_lines = 0;
  std::vector<std::string> warnings;  // about lines that may not be the keys that were meant
};

// Empty lines are skipped, and unless `exact` blanks around a key are dropped. Distinct keys are
// told apart by a 64-bit hash, in about 25 bytes each. An empty `column` means one key per line.
// Throws TextInputError, also if such a file is a table (see TableSigns) and is not `exact`.
KeySample read_key_sample(std::FILE* file, const std::string& name, std::uint32_t shard_count,
                          bool exact, const std::string& column);

}  // namespace shardbusctl
