// Replaces a family's partition map in one transaction, if it is still the expected one.
#pragma once

#include "shardbus/store.hpp"
#include "store/postgresql/connection.hpp"

namespace shardbus::store::postgresql {

// Changes nothing if the map is not `old`, or if a lease of `shards` is valid. Throws if a commit
// under an expired lease is still writing after `wait`.
void replace_map(Connection& db, std::int64_t type, const Partition& old, const Partition& next,
                 const std::vector<std::uint32_t>& shards, milliseconds wait);

}  // namespace shardbus::store::postgresql
