#include "runtime/driver/stored_maps.hpp"

#include <algorithm>

#include "wire/partition_codec.hpp"

namespace shardbus::runtime {
namespace {

void keep_newer(TypeMap type, std::vector<TypeMap>& maps) {
  const auto known = std::ranges::find_if(maps, [&type](const TypeMap& other) {
    return other.type == type.type && other.shard_count == type.shard_count;
  });
  if (known != maps.end()) {
    known->map = std::max(known->map, type.map);
  } else if (maps.size() < wire::kTypesMax) {
    maps.push_back(std::move(type));
  }
}

}  // namespace

std::vector<TypeMap> decode_stored_maps(const std::vector<store::Partition>& partitions) {
  std::vector<TypeMap> maps;
  for (const store::Partition& partition : partitions) {
    TypeMap type;
    if (wire::decode_stored_map(partition.map, type) == Errc::ok) keep_newer(std::move(type), maps);
  }
  return maps;
}

void keep_maps_of(const AllocationTable& table, std::vector<TypeMap>& maps) {
  for (const TypeTable& type : table.types) {
    if (type.map.version > 0) keep_newer({type.name, type.shard_count, type.map}, maps);
  }
}

}  // namespace shardbus::runtime
