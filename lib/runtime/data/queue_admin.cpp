#include "runtime/data/queue_admin.hpp"

#include "runtime/durable/durable_runtime.hpp"
#include "wire/fields.hpp"

namespace shardbus::runtime {
namespace {

struct QueuedForType {
  std::string_view type, oldest_id;
  std::uint64_t entities = 0, messages = 0, bytes = 0;
  std::int64_t oldest_ms = INT64_MAX;
};

DurableRuntime* durable_runtime_of(DataParts& parts) {
  return parts.context.config.store.custom == nullptr ? nullptr : &parts.storage->durable();
}

// Those with the most messages, as many as fit a frame.
std::vector<QueuedForType> queued_by_type(const DurableTable& table) {
  constexpr std::size_t kTypesMax = 500;
  std::map<std::string_view, QueuedForType> types;
  for (const DurableShard& shard : table.shards()) {
    if (!shard.has_queues()) continue;
    for (const auto& [id, queue] : shard.records) {
      if (queue->mail == nullptr) continue;
      for (const auto& [to, lane] : queue->mail->lanes) {
        QueuedForType& sum = types[to.first];
        sum.type = to.first;
        ++sum.entities;
        sum.messages += lane->messages.size();
        sum.bytes += lane->payload_bytes;
        const std::int64_t created = lane->messages.begin()->second.created_ms;
        if (created >= sum.oldest_ms) continue;
        sum.oldest_ms = created;
        sum.oldest_id = id;
      }
    }
  }
  std::vector<QueuedForType> rows;
  rows.reserve(types.size());
  for (const auto& [type, sum] : types) rows.push_back(sum);
  std::ranges::sort(rows, std::greater(), &QueuedForType::messages);
  rows.resize(std::min(rows.size(), kTypesMax));
  return rows;
}

}  // namespace

std::string describe_queues(DataParts& parts) {
  const DurableRuntime* const durable = durable_runtime_of(parts);
  if (durable == nullptr) return "\x90";
  const std::vector<QueuedForType> rows = queued_by_type(durable->table());
  std::string out;
  wire::Writer to(out);
  const auto entry = [&to](std::string_view key) -> wire::Writer& {
    to.str(key);
    return to;
  };
  to.array(rows.size());
  for (const QueuedForType& row : rows) {
    to.map(7);
    entry("type").str(row.type);
    entry("hosted").boolean(durable->outbox().gate().has_host(row.type));
    entry("entities").uint(row.entities);
    entry("messages").uint(row.messages);
    entry("bytes").uint(row.bytes);
    entry("oldest_ms").uint(static_cast<std::uint64_t>(row.oldest_ms));
    entry("oldest_id").bin(row.oldest_id);
  }
  return out;
}

void give_up_queued(DataParts& parts, const std::string& type, const ReplyAddress& to) {
  DurableRuntime* const durable = durable_runtime_of(parts);
  if (durable != nullptr && durable->outbox().gate().has_host(type)) {
    const std::string why =
        "the type " + type +
        " has a worker, which gets its stored tells; to give them up, stop its workers first";
    return parts.asks.answer(to, {Errc::invalid_argument, why, {}});
  }
  if (durable == nullptr || !durable->give_up_waiting(type, to))
    parts.asks.answer(to, {Errc::ok, {}, std::string_view("\0", 1)});
}

}  // namespace shardbus::runtime
