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
      out.array(2);
      out.uint(shard.shard);
      out.uint(shard.micros);
    }
  }
  out.uint(report.unlisted);
}

void read_busy(Cursor& in, BusyReport& out) {
  auto left = static_cast<std::uint32_t>(kBusyShardsMax);
  const auto read_shard_busy = [&](ShardBusy& shard) {
    read_array(in, 2, [&] {
      shard.shard = static_cast<std::uint32_t>(in.uint(UINT32_MAX));
      shard.micros = in.uint(kBusyMicrosMax);
    });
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
