#include "runtime/node/admin_traffic.hpp"

#include <optional>

#include "runtime/node/admin_writer.hpp"
#include "shardbus/codec.hpp"
#include "shardbus/store.hpp"

namespace shardbus::runtime {
namespace {

constexpr std::uint32_t kTrafficKeysMax = 100;
constexpr std::uint32_t kTrafficShardsMax = 8192;  // fits a frame
constexpr std::uint32_t kLatencyRowsMax = 4096;    // likewise

struct TrafficArguments {
  std::optional<std::uint32_t> keys;
  std::optional<std::uint32_t> shards;
  MSGPACK_DEFINE_MAP(keys, shards)
};

struct LatencyArguments {
  std::optional<std::string> type;
  std::optional<std::uint32_t> first;
  std::optional<std::uint32_t> last;
  std::optional<std::uint32_t> limit;
  MSGPACK_DEFINE_MAP(type, first, last, limit)
};

std::uint64_t owned_shards(const Type& type) {
  return static_cast<std::uint64_t>(
      std::ranges::count_if(type.shards, [](const Shard& shard) { return shard.region.owns(); }));
}

void write_type_traffic(AdminWriter& out, const ShardTable& table, const RecentTraffic& traffic) {
  struct Sum {
    std::uint64_t messages = 0, busiest = 0, queued = 0;
  };
  std::vector<Sum> sums(table.types().size());
  for (const RecentTraffic::Shard& one : traffic.shards) {
    Sum& sum = sums[one.shard->kind.info->index];
    sum = {sum.messages + one.messages, std::max(sum.busiest, one.messages),
           sum.queued + one.queued};
  }
  out.array(sums.size());
  for (const Type& type : table.types()) {
    const std::size_t split = type.info->map().cuts.size();
    out.map(split == 0 ? 6 : 7);
    out.entry("type", type.name);
    out.entry("shard_count", type.shard_count);
    if (split > 0) out.entry("split", split);
    out.entry("owned", owned_shards(type));
    out.entry("messages", sums[type.index].messages);
    out.entry("busiest", sums[type.index].busiest);
    out.entry("queued", sums[type.index].queued);
  }
}

void write_shard_traffic(AdminWriter& out, const RecentTraffic::Shard& one) {
  const EntityShard& shard = *one.shard;
  out.array(9);
  out.value(shard.kind.info->index);
  out.value(shard.id.value);
  out.value(shard.backend != nullptr);
  out.value(one.messages);
  out.value(one.queued);
  out.value(static_cast<std::uint64_t>(shard.active));
  out.value(shard.load.messages());
  out.value(shard.load.wait_seconds);
  out.value(shard.load.handler_seconds);
}

void write_key_traffic(AdminWriter& out, const RecentTraffic::Key& one) {
  const core::KeyCount& count = one.count;
  out.map(8);
  out.entry("type", one.shard->kind.info->name);
  out.value(std::string_view("id"));
  out.bytes(count.id);
  out.entry("shard", one.shard->id.value);
  out.entry("here", one.shard->backend != nullptr);
  out.entry("messages", count.messages);
  out.entry("reads", static_cast<double>(count.reads) /
                         static_cast<double>(std::max<std::uint64_t>(count.inspected, 1)));
  out.entry("method", count.method);
  out.entry("handler_seconds",
            count.timed_seconds / static_cast<double>(std::max<std::uint64_t>(count.timed, 1)));
}

void write_histogram(AdminWriter& out, std::string_view name, const LatencyHistogram& histogram) {
  out.value(name);
  out.map(2);
  out.entry("counts", histogram.counts);
  out.entry("seconds", histogram.seconds);
}

void write_type_metrics(AdminWriter& out, const TypeStats& type) {
  out.map(13);
  out.entry("type", type.type);
  out.entry("messages", type.messages);
  out.entry("active", type.active);
  out.entry("queued", type.queued + type.pipelined);
  out.entry("running", type.running - type.pipelined);
  out.entry("activations", type.activations);
  out.entry("passivations", type.passivations);
  out.entry("restarts", type.restarts);
  out.entry("handoffs_in", type.handoffs_in);
  out.entry("handoffs_out", type.handoffs_out);
  out.entry("refusals", type.refusals.by_name);
  write_histogram(out, "wait", type.wait);
  write_histogram(out, "handler", type.handler);
}

void write_pools(AdminWriter& out, const std::vector<PoolUse>& pools) {
  out.array(pools.size());
  for (const PoolUse& pool : pools) {
    out.map(5);
    out.entry("pool", pool.name);
    out.entry("threads", pool.threads);
    out.entry("busy", pool.busy);
    out.entry("queued", pool.queued);
    out.entry("busy_seconds", std::chrono::duration<double>(pool.busy_time).count());
  }
}

void write_store_meters(AdminWriter& out, const NodeMeters& meters, const Store* opened) {
  out.value(std::string_view("batches"));
  out.map(3);
  out.entry("bounds", NodeMeters::kBatchBounds);
  out.entry("counts", meters.batches);
  out.entry("sum", meters.batched_writes);
  const store::Health health = opened == nullptr ? store::Health{} : opened->health();
  out.value(std::string_view("store_pools"));
  out.array(health.pools.size());
  for (const store::PoolLoad& pool : health.pools) {
    out.map(3);
    out.entry("database", pool.database);
    out.entry("size", pool.size);
    out.entry("busy_seconds", pool.busy_seconds);
  }
}

}  // namespace

Result<std::string> admin_traffic(std::string_view payload, DataPlane& plane) {
  const auto given = unpack<TrafficArguments>(payload);
  if (!given) return given.error();
  const std::uint32_t keys = given->keys.value_or(10);
  const std::uint32_t shards = given->shards.value_or(10);
  if (keys > kTrafficKeysMax || shards > kTrafficShardsMax) {
    return Status(Errc::invalid_argument, "keys is " + std::to_string(keys) + " and shards is " +
                                              std::to_string(shards) +
                                              "; allowed: at most 100 keys and 8192 shards");
  }
  const RecentTraffic traffic = plane.inspect().recent_traffic(keys);
  AdminWriter out;
  out.map(4);
  out.entry("window_ms", std::chrono::round<milliseconds>(traffic.window).count());
  out.value(std::string_view("types"));
  write_type_traffic(out, plane.parts().shards, traffic);
  out.value(std::string_view("shards"));
  const std::size_t listed = std::min<std::size_t>(shards, traffic.shards.size());
  out.array(listed);
  for (std::size_t i = 0; i < listed; ++i) write_shard_traffic(out, traffic.shards[i]);
  out.value(std::string_view("keys"));
  out.array(traffic.keys.size());
  for (const RecentTraffic::Key& key : traffic.keys) write_key_traffic(out, key);
  return std::string(out.result());
}

Result<std::string> admin_latency(std::string_view payload, DataPlane& plane) {
  const auto given = unpack<LatencyArguments>(payload);
  if (!given) return given.error();
  const std::uint32_t limit = given->limit.value_or(kLatencyRowsMax);
  if (limit > kLatencyRowsMax) {
    return Status(Errc::invalid_argument,
                  "limit is " + std::to_string(limit) + "; allowed: at most 4096");
  }
  const std::string type = given->type.value_or("");
  std::vector<ShardLatency> rows = plane.inspect().latencies();
  std::erase_if(rows, [&](const ShardLatency& row) {
    const std::uint32_t shard = row.shard->id.value;
    return (!type.empty() && row.shard->kind.info->name != type) ||
           shard < given->first.value_or(0) || shard > given->last.value_or(UINT32_MAX);
  });
  if (rows.size() > limit) rows.resize(limit);
  AdminWriter out;
  out.array(rows.size());
  for (const ShardLatency& row : rows) {
    out.map(7);
    out.entry("type", row.shard->kind.info->name);
    out.entry("shard", row.shard->id.value);
    out.entry("asks", row.asks.events);
    out.entry("samples", row.asks.samples);
    out.entry("p50_us", row.asks.p50_us);
    out.entry("p95_us", row.asks.p95_us);
    out.entry("p99_us", row.asks.p99_us);
  }
  return std::string(out.result());
}

std::string admin_metrics(DataPlane& plane) {
  std::vector<std::string_view> totals(kCountNames.begin(), kCountNames.end());
  totals.insert(totals.end(), {"stale_commands", "stream_repeats", "stream_gaps",
                               "poll_net_catches", "auth_failures", "handshakes_closed"});
  totals.insert(totals.end(), {"pull_messages", "pull_bad_messages", "pull_disconnects",
                               "pub_events", "pub_skipped", "pub_disconnects"});
  const NodeMeters& meters = plane.parts().context.meters;
  AdminWriter out;
  out.map(9);
  out.entry("totals", totals);
  out.entry("bounds_us", LatencyHistogram::kBoundsUs);
  out.entry("failed_asks", meters.failed_asks.by_name);
  out.entry("refused_tells", meters.refused_tells.by_name);
  write_histogram(out, "commit", meters.commit);
  write_store_meters(out, meters, plane.config().store.custom.get());
  out.value(std::string_view("pools"));
  write_pools(out, plane.config().pools());
  const std::vector<TypeStats> types = plane.inspect().type_stats();
  out.value(std::string_view("types"));
  out.array(types.size());
  for (const TypeStats& type : types) write_type_metrics(out, type);
  return std::string(out.result());
}

}  // namespace shardbus::runtime
