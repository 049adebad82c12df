// What the fuzz targets share.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer's name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size);

namespace shardbus::fuzz {

// Each target defines these two.
void check_input(std::string_view input);
// Called after a replay: fails if the inputs missed an outcome, as they do once a format changes.
void check_reach();

// Aborts unless `condition` holds.
void require(bool condition, std::string_view what);

// All that this thread has allocated so far, freed or not.
std::size_t allocated_bytes();

// Requires that `parse` allocates in proportion to its input, whatever sizes the input claims.
template <class Parse>
auto within_budget(std::string_view input, Parse parse) {
  // One byte can stand for an element of a growing vector.
  constexpr std::size_t kPerInputByte = 256;
  constexpr std::size_t kBaseBytes = 16U << 10;
  const std::size_t before = allocated_bytes();
  auto result = parse();
  require(allocated_bytes() - before <= kBaseBytes + kPerInputByte * input.size(),
          "allocation is in proportion to the input");
  return result;
}

}  // namespace shardbus::fuzz
