#include "wire/busy_codec.hpp"

namespace shardbus::wire {

void write_busy(Writer& out, const BusyReport& report) {
  out.array(2);
  out.array(report.types.size());
  for (const TypeBusy& type : report.types) {
    out.array(2);
    out.str(type.type);
    out.array(type.shards.size());
    for (const ShardBusy& shard : type.shards) {
      out.array(shard.key.empty() ? 2 : 4);
      out.uint(shard.shard);
      out.uint(shard.micros);
      if (shard.key.empty()) continue;
      out.bin(shard.key);
      out.uint(shard.key_permille);
    }
  }
  out.uint(report.unlisted);
}

void read_busy(Cursor& in, BusyReport& out) {
  auto left = static_cast<std::uint32_t>(kBusyShardsMax);
  const auto read_shard_busy = [&](ShardBusy& shard) {
    const std::uint32_t count = in.array();
    if (count < 2) return in.fail();
    shard.shard = static_cast<std::uint32_t>(in.uint(UINT32_MAX));
    shard.micros = in.uint(kBusyMicrosMax);
    if (count >= 4) {
      shard.key = in.bytes(kEntityIdBytesMax);
      shard.key_permille = static_cast<std::uint32_t>(in.uint(1000));
    }
    in.skip(count - (count >= 4 ? 4 : 2));
    --left;
  };
  read_array(in, 2, [&] {
    read_list(in, kTypesMax, out.types, [&](TypeBusy& type) {
      read_array(in, 2, [&] {
        read_type(in, type.type);
        read_list(in, left, type.shards, read_shard_busy);
      });
    });
    out.unlisted = in.uint(kBusyMicrosMax);
  });
}

}  // namespace shardbus::wire
