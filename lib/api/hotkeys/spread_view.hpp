// What the coordinator knows about the copies of a split key.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "api/admin_client.hpp"
#include "api/hotkeys/copies.hpp"
#include "shardbus/split_key.hpp"

namespace shardbus::detail {

struct SpreadView {
  std::string coordinator;
  std::vector<CopyPlacement> copies;
  std::set<std::string> usable;  // up, reachable and not draining
  std::set<std::string> cordoned;
  std::set<std::string> hosting;  // they own a shard of the type
  std::size_t pins = 0;           // of the whole cluster
  bool settled = true;            // no copy is moving, and the connected node knows the same owners
};

// Throws ResultError; not_ready while there is no coordinator.
SpreadView read_spread(const AdminClient& admin, const Copies& copies,
                       const std::vector<std::uint32_t>& shards);
// By copy. A copy whose shard was split may be in the new half.
std::vector<std::uint32_t> current_shards(const AdminClient& admin, const Copies& copies);

}  // namespace shardbus::detail
