#include "runtime/data/data_inspector.hpp"

#include "base/raised.hpp"
#include "runtime/data/gauges.hpp"
#include "runtime/subscriptions/subscriptions.hpp"

namespace shardbus::runtime {

std::vector<ShardLoad> DataInspector::loads(const std::string& type) {
  const Raised queue_only(parts_.context.in_user_code);
  return shard_loads(parts_.entities.table, type);
}

Marks DataInspector::marks() const {
  Marks all = parts_.context.rare;
  for (const Type& type : parts_.shards.types()) {
    for (std::uint32_t i = 0; i < type.slots(); ++i) {
      all.add(type.shards[i].region.marks());
      all.add(type.shards[i].route.marks());
    }
  }
  return all;
}

void DataInspector::add_entity_counters(DataStatus& status) {
  std::uint64_t waiting = 0;
  std::uint64_t unleased = 0;
  for (const TypeStats& stats : type_stats()) {
    const TypeInfo& type = *parts_.catalog.find(stats.type);
    if (type.local) status.entities += stats.active;
    if (type.placement.persistence != Persistence::none) continue;  // has its own gauges
    const bool paused = type.placement.strict && !parts_.context.strict_right->holds();
    if (paused) unleased += stats.queued;
    if (!paused && type.local && !parts_.entities.table.pooled()) waiting += stats.queued;
  }
  const Backlog& local = parts_.entities.table.local_backlog();
  const Backlog& remote = parts_.entities.table.remote_backlog();
  const QueueSize most = parts_.context.tell_limit();
  Gauges gauges{status.counters};
  gauges.add("local_waiting", waiting, local.message_limit, most.messages);
  gauges.add("strict_waiting", unleased, local.message_limit, most.messages);
  gauges.add("local_waiting_bytes", local.bytes, local.byte_limit, most.bytes);
  gauges.add("worker_waiting_bytes", remote.bytes, remote.byte_limit, most.bytes);
  gauges.add("timer_bytes", parts_.entities.activations.timers().bytes(),
             Activations::kTimerBytesMax);
  std::uint64_t& operations = status.counters["operations_remembered"];
  for (const EntityKind& kind : parts_.entities.table.kinds()) operations += kind.history->size();
}

std::string DataInspector::unsettled() const {
  std::string why = parts_.shards.unsettled();
  const Subscriptions* const subscriptions =
      parts_.storage ? parts_.storage->subscriptions() : nullptr;
  for (std::uint32_t i = 0; why.empty() && i < parts_.catalog.size(); ++i) {
    const TypeInfo& type = parts_.catalog.at(i);
    if (!type.local || type.refused || type.description == nullptr) continue;
    if (type.releases->is_storing_arrivals()) {
      why = "this release of " + type.name +
            " is not stored yet; check that the store answers, and wait longer";
    } else if (subscriptions != nullptr) {
      why = subscriptions->judge_host(type.name, *type.description).why;
    }
  }
  return why;
}

Status DataInspector::late_refusal() const {
  for (std::uint32_t i = 0; i < parts_.catalog.size(); ++i) {
    const TypeInfo& type = parts_.catalog.at(i);
    if (!type.local || type.description == nullptr) continue;
    if (Status checked = parts_.catalog.check_release(type.name, *type.description); !checked)
      return checked;
  }
  return {};
}

DataStatus DataInspector::status() {
  DataStatus status;
  status.shards_owned = parts_.shards.owned();
  status.sessions = parts_.front.size();
  status.pending_asks = parts_.asks.slots().size();
  status.unsettled = unsettled();
  for (std::size_t i = 0; i < kCountNames.size(); ++i) {
    status.counters[std::string(kCountNames[i])] = parts_.context.counts[i];
  }
  parts_.shards.add_counters(status.counters);
  const DataConfig& config = parts_.context.config;
  config.add_counters(status.counters);
  const QueueSize most = parts_.context.tell_limit();
  Gauges gauges{status.counters};
  gauges.add("held_messages", parts_.held.size(), config.buffered_messages, most.messages);
  gauges.add("held_bytes", parts_.held.bytes(), config.buffered_bytes, most.bytes);
  gauges.add("parked_bytes", parts_.context.parked_bytes, config.buffered_bytes, most.bytes);
  gauges.add("watchers", parts_.watchers.waiters(), FeedTable::kWaitersMax);
  gauges.add("followers", parts_.watchers.followers(), EventRelay::kWaitersMax);
  gauges.add("watcher_bytes", parts_.watchers.bytes(), FeedTable::kBytesMax);
  gauges.add("watched_bytes", parts_.watched.bytes(), FeedTable::kBytesMax);
  add_entity_counters(status);
  if (parts_.storage) parts_.storage->add_counters(status.counters);
  status.counters["pending_asks"] = parts_.asks.slots().size();
  status.counters["pending_asks_limit"] = config.pending_asks;
  status.counters["link_waiting"] = parts_.links.backlog().bounded;
  const std::uint64_t on_links = std::uint64_t{config.peer_credit} * parts_.links.size();
  status.counters["link_waiting_limit"] = 2 * on_links;
  status.counters["link_waiting_accepted"] = parts_.links.backlog().accepted;
  status.counters["link_waiting_accepted_limit"] = most.messages * parts_.links.size();
  status.counters["link_waiting_streams"] = parts_.links.backlog().others;
  status.counters["early_replies"] = parts_.asks.early_replies();
  status.counters["early_replies_limit"] = EarlyReplies::kNumberMax;
  gauges.add("link_stream_bytes", parts_.links.backlog().stream_bytes,
             config.buffered_bytes * parts_.links.size(), most.bytes * parts_.links.size());
  status.counters["sessions"] = parts_.front.size();
  status.counters["sessions_limit"] = config.sessions;
  status.counters["peer_sessions"] = parts_.peers.size();
  status.counters["peer_sessions_limit"] = PeerDoor::kSessionsMax;
  return status;
}

}  // namespace shardbus::runtime
