// Partition maps and the envelopes of the `partitions` feature (PARTITIONS.md).
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "wire/fields.hpp"

namespace shardbus::wire {

void write_partition_map(Writer& out, const PartitionMap& map);
void read_partition_map(Cursor& in, std::uint32_t shard_count, PartitionMap& out);
void write_shard_ids(Writer& out, const std::vector<ShardId>& shards);
void read_shard_ids(Cursor& in, std::uint32_t shard_count, std::vector<ShardId>& out);
void write_type_maps(Writer& out, const std::vector<TypeMap>& types);
void read_type_maps(Cursor& in, std::vector<TypeMap>& out);

void write(Writer& out, const PartitionCommand& command);
Errc read(const Envelope& in, PartitionCommand& out);
void write(Writer& out, const PartitionAnswer& answer);
Errc read(const Envelope& in, PartitionAnswer& out);

// The form in which a store keeps a map. Errors: malformed, too_large, version_mismatch (it was
// written by a newer release).
std::string encode_stored_map(const TypeMap& type);
Errc decode_stored_map(std::string_view bytes, TypeMap& out);

}  // namespace shardbus::wire
