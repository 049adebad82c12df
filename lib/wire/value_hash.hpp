// Hashes a payload by the value that it holds, so that equal values have equal hashes.
#pragma once

#include <cstdint>
#include <string_view>

namespace shardbus::wire {

// Continues the FNV-1a hash `seed`. The order of a map's keys and the width in which a number or
// length is written do not count. A value in its shortest form, with no map of two or more keys,
// has the hash of its bytes. So has a payload that is not one msgpack value, or is nested more
// than 1,024 deep. The result is stored, so it must never change (LIFECYCLE.md "Fingerprints").
std::uint64_t hash_value(std::string_view payload, std::uint64_t seed);

}  // namespace shardbus::wire
