// The partition maps that a node offers to a cluster that starts afresh.
#pragma once

#include <vector>

#include "base/model/allocation.hpp"
#include "shardbus/store_records.hpp"

namespace shardbus::runtime {

// Leaves out those that cannot be read. For a durable type, the store then refuses its leases.
std::vector<TypeMap> decode_stored_maps(const std::vector<store::Partition>& partitions);
// The store was read when the process started, so a table may have newer ones.
void keep_maps_of(const AllocationTable& table, std::vector<TypeMap>& maps);

}  // namespace shardbus::runtime
