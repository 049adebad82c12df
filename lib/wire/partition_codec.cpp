#include "wire/partition_codec.hpp"

namespace shardbus::wire {
namespace {

constexpr std::uint64_t kStoredMapFormat = 1;

ShardId read_shard_id(Cursor& in) {
  return ShardId{static_cast<std::uint32_t>(in.uint(kShardCountMax - 1))};
}

void read_cut(Cursor& in, Cut& out) {
  const std::uint32_t count = in.array();
  if (count < 5) return in.fail();
  out.shard = read_shard_id(in);
  out.root = read_shard_id(in);
  out.parent = read_shard_id(in);
  out.place = static_cast<std::uint32_t>(in.uint(kFamilyCutsMax));
  out.key = in.bytes(kEntityIdBytesMax);
  if (count == 5) return;
  out.automatic = in.boolean();
  in.skip(count - 6);
}

void write_type_map(Writer& out, const TypeMap& type) {
  out.array(4);
  out.str(type.type);
  out.uint(type.shard_count);
  write_partition_map(out, type.map);
  write_shard_ids(out, type.unsettled);
}

void read_type_map(Cursor& in, TypeMap& out) {
  read_array(in, 4, [&] {
    read_type(in, out.type);
    out.shard_count = read_shard_count(in);
    read_partition_map(in, out.shard_count, out.map);
    read_shard_ids(in, out.shard_count, out.unsettled);
  });
}

}  // namespace

void write_partition_map(Writer& out, const PartitionMap& map) {
  out.array(2);
  out.uint(map.version);
  out.array(map.cuts.size());
  for (const Cut& cut : map.cuts) {
    out.array(cut.automatic ? 6 : 5);
    out.uint(cut.shard.value);
    out.uint(cut.root.value);
    out.uint(cut.parent.value);
    out.uint(cut.place);
    out.bin(cut.key);
    if (cut.automatic) out.boolean(true);
  }
}

void read_partition_map(Cursor& in, std::uint32_t shard_count, PartitionMap& out) {
  read_array(in, 2, [&] {
    out.version = in.uint();
    read_list(in, kCutsMax, out.cuts, [&](Cut& cut) { read_cut(in, cut); });
  });
  if (in.ok() && !is_valid(out, shard_count)) in.fail();
}

void write_shard_ids(Writer& out, const std::vector<ShardId>& shards) {
  out.array(shards.size());
  for (const ShardId shard : shards) out.uint(shard.value);
}

void read_shard_ids(Cursor& in, std::uint32_t shard_count, std::vector<ShardId>& out) {
  read_list(in, kShardCountMax, out, [&](ShardId& shard) {
    shard = read_shard_id(in);
    check_split_shard(in, shard, shard_count);
  });
}

void write_type_maps(Writer& out, const std::vector<TypeMap>& types) {
  out.array(types.size());
  for (const TypeMap& type : types) write_type_map(out, type);
}

void read_type_maps(Cursor& in, std::vector<TypeMap>& out) {
  read_list(in, kTypesMax, out, [&](TypeMap& type) { read_type_map(in, type); });
}

void write(Writer& out, const PartitionCommand& command) {
  out.envelope(Kind::partition, command.patient ? 7 : 6);
  out.uint(static_cast<std::uint64_t>(command.step));
  write_generation(out, command.ticket);
  write_type_map(out, command.type);
  write_shard_ids(out, command.shards);
  write_key(out, command.entry.owner);
  write_generation(out, command.entry.generation);
  if (command.patient) out.boolean(true);
}

Errc read(const Envelope& in, PartitionCommand& out) {
  using Step = PartitionCommand::Step;
  Cursor from = body_of(in, 6);
  out.step = static_cast<Step>(from.uint(static_cast<std::uint64_t>(Step::adopt)));
  out.ticket = read_known_generation(from);
  read_type_map(from, out.type);
  read_shard_ids(from, out.type.shard_count, out.shards);
  out.entry.owner = read_key(from);
  out.entry.generation = read_generation(from);
  out.patient = in.body_items > 6 && from.boolean();
  const bool pair = out.shards.size() == 2 && out.shards[0] != out.shards[1];
  if (from.ok() && out.step != Step::adopt && !pair) from.fail();
  return from.error();
}

void write(Writer& out, const PartitionAnswer& answer) {
  std::string scratch;
  out.envelope(Kind::partitioned, 4);
  write_generation(out, answer.ticket);
  write_key(out, answer.node);
  write_type_map(out, answer.type);
  out.str(clean_text(answer.refusal, scratch));
}

Errc read(const Envelope& in, PartitionAnswer& out) {
  Cursor from = body_of(in, 4);
  out.ticket = read_generation(from);
  out.node = read_key(from);
  read_type_map(from, out.type);
  read_string(from, kTextBytesMax, out.refusal);
  return from.error();
}

std::string encode_stored_map(const TypeMap& type) {
  std::string bytes;
  Writer out(bytes);
  out.array(2);
  out.uint(kStoredMapFormat);
  write_type_map(out, {type.type, type.shard_count, type.map});
  return bytes;
}

Errc decode_stored_map(std::string_view bytes, TypeMap& out) {
  Cursor in(bytes);
  if (in.array() < 2) return Errc::malformed;
  if (in.uint() != kStoredMapFormat) return in.ok() ? Errc::version_mismatch : Errc::malformed;
  read_type_map(in, out);
  return in.error();
}

}  // namespace shardbus::wire
