// A partition map as clients get it (ROUTING.md). Isolated keys are ids of entities, which only
// administrators may list, so a short digest stands for each. A collision only costs a hop.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "base/hash.hpp"
#include "base/model/partition.hpp"
#include "wire/big_endian.hpp"

namespace shardbus::wire {

inline std::string key_digest(std::string_view tag) {
  const std::uint64_t hash = fnv1a64(tag);
  std::string digest(4, '\0');
  store_big_endian(digest.data(), (hash ^ (hash >> 32)) & UINT32_MAX, 4);
  return digest;
}

inline PartitionMap client_map(const PartitionMap& map) {
  PartitionMap out{map.version};
  std::set<std::string> digests;  // a valid map has no key twice
  for (Cut cut : map.cuts) {
    if (!cut.key.empty()) cut.key = key_digest(cut.key);
    if (cut.key.empty() || digests.insert(cut.key).second) out.cuts.push_back(std::move(cut));
  }
  return out;
}

}  // namespace shardbus::wire
