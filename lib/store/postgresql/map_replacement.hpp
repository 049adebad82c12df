// Replaces a family's partition map in one transaction, if it is still the expected one.
#pragma once

#include "shardbus/store.hpp"

namespace shardbus::store::postgresql {

// An anonymous block, so that it also runs on the older schemas that a node may have to use. It
// gives no result, and changes nothing if the map differs or a lease of `shards` is valid.
// `wait_ms` is an SQL expression for how long it may wait for a lock.
std::string map_replacement_sql(std::int64_t type, const Partition& old, const Partition& next,
                                const std::vector<std::uint32_t>& shards,
                                const std::string& wait_ms);

}  // namespace shardbus::store::postgresql
