// The operations on an allocation table that every node does in the same way.
#pragma once

#include <cstdint>

#include "base/model/allocation.hpp"

namespace shardbus {

// The entry of a shard; nullptr where the table has no such type or shard.
const TableEntry* find_entry(const AllocationTable& table, const ShardName& shard);
const TypeTable* find_type(const AllocationTable& table, const std::string& name);

// Sets one entry; adds the type where it is new, keeping types ordered. A change of a shard
// that the type cannot have is ignored.
void set_entry(AllocationTable& table, const TableChange& change);
// Likewise for a type's partition map.
void set_map(AllocationTable& table, const TypeMap& type);

// False for an entry that a merge has left behind, or that a split is about to use.
inline bool in_use(const TypeTable& type, std::size_t shard) {
  return has_shard(type.map, type.shard_count, ShardId{static_cast<std::uint32_t>(shard)});
}
// Whether a node needs the `partitions` feature to read it.
inline bool is_repartitioned(const TypeTable& type) {
  return type.map.version > 0 || type.entries.size() > type.shard_count;
}

// Applies `delta` if it starts at the table's version. Returns whether it did.
bool apply(AllocationTable& table, const TableDelta& delta);

// FNV-1a over all entries and orders, 53 bits: tells whether two tables of one version are equal.
std::uint64_t table_hash(const AllocationTable& table);

}  // namespace shardbus
