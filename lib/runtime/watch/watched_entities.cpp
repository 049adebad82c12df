#include "runtime/watch/watched_entities.hpp"

namespace shardbus::runtime {
namespace {

// It may be queued behind slow handlers.
constexpr milliseconds kReadTimeout{120'000};

}  // namespace

void WatchedEntities::on_ask(EntityShard& shard, const wire::Message& ask) {
  if (!ask.correlation.is_port() || ask.correlation.slot == 0) return;
  shard.watched = this;
  add(shard.key(), ask, {{ask.correlation.node.value, {}}, ask.correlation.slot});
}

void WatchedEntities::on_event(EntityShard& shard, std::string_view id, Event event) {
  if (entries().empty()) shard.watched = nullptr;
  for (auto at = entries().lower_bound({shard.key(), std::string(id)});
       at != entries().end() && at->first.shard == shard.key() && at->first.id == id; ++at) {
    auto& entry = static_cast<Watched&>(*at->second);
    switch (event) {
      case Event::read:
        entry.changed |= entry.stopped;
        break;
      case Event::wrote:
        entry.changed = true;
        entry.restarted = false;
        break;
      case Event::stopped:
        entry.stopped = true;
        break;
      case Event::wrote_while_stopping:  // once, or the watch would restart it without end
        entry.changed |= !std::exchange(entry.restarted, true);
        break;
    }
    if (entry.changed) touch(entry);
  }
}

void WatchedEntities::on_lost(EntityShard& shard) {
  shard.watched = nullptr;
  auto at = entries().lower_bound({shard.key()});
  while (at != entries().end() && at->first.shard == shard.key()) end(*(at++)->second, {});
}

void WatchedEntities::advance(Entry& entry) {
  auto& watched = static_cast<Watched&>(entry);
  core::Feed& feed = entry.feed;
  const bool wanted = feed.has_newcomers() || (watched.changed && feed.size() > 0);
  if (feed.reading() || !wanted) return;
  watched.changed = watched.stopped = false;
  const Key& key = entry.key;
  send(entry, feed.begin_read(), {key.type, key.id, key.method, key.payload, wire::kReadHeaders},
       kReadTimeout,
       [this](Entry& asked, const ReplyView& reply) { end_read(asked, reply.payload); });
}

}  // namespace shardbus::runtime
