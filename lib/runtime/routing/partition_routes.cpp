#include "runtime/routing/partition_routes.hpp"

#include <algorithm>

namespace shardbus::runtime {

std::vector<ShardId> PartitionRoutes::install(Type& type, const PartitionMap& map) {
  std::vector<ShardId> changed = changed_shards(type.info->map(), map);
  shards_.grow(type, ShardId{slots_of(map, type.shard_count) - 1});
  type.info->set_map(map);
  held_.redistribute(type, changed);
  return changed;
}

void PartitionRoutes::release(Type& type, const std::vector<ShardId>& changed) {
  for (const ShardId id : changed) router_.act(type, id, {.release = true});
  router_.repeat_client_fences(type);
}

void PartitionRoutes::answer(const Type& type, Generation ticket, std::string refusal) {
  context_.listener->on_control(context_.self(),
                                PartitionAnswer{ticket,
                                                context_.self(),
                                                {type.name, type.shard_count, type.info->map()},
                                                std::move(refusal)});
}

void PartitionRoutes::on_command(Type& type, const PartitionCommand& command) {
  if (command.shards.empty()) return answer(type, command.ticket);
  Flush& flush = flushes_[type.index];
  if (command.ticket < flush.ticket) return;
  if (command.ticket > flush.ticket) {
    open_ -= flush.open ? 1 : 0;
    flush = {command.ticket, command.entry, command.shards};
    for (const ShardId id : command.shards) shards_.grow(type, id);
  }
  flush.asked = context_.now;
  if (!std::exchange(flush.open, true)) ++open_;
}

void PartitionRoutes::step() {
  constexpr Duration kAbandoned = std::chrono::seconds(2);  // the coordinator repeats sooner
  for (auto& [index, flush] : flushes_) {
    if (!flush.open) continue;
    Type& type = shards_.types()[index];
    const bool done = advance(type, flush);
    if (!done && context_.now < flush.asked + kAbandoned) continue;
    flush.open = false;
    --open_;
    if (done) answer(type, flush.ticket);
  }
}

bool PartitionRoutes::advance(Type& type, Flush& flush) {
  for (const ShardId id : std::exchange(flush.unfenced, {}))
    (fence(type, id, flush) ? flush.fenced : flush.unfenced).push_back(id);
  const auto through = [&](ShardId id) {
    const core::Route& route = type.shards[id.value].route;
    if (flush.entry.owner == kNoNode) return route.fence_id() == 0 || !linked(route.via());
    return route.fence_id() == 0 && route.via() == flush.entry.owner;
  };
  return flush.unfenced.empty() && std::ranges::all_of(flush.fenced, through);
}

// False: the route is not ready for that yet, or needs another fence.
bool PartitionRoutes::fence(Type& type, ShardId id, Flush& flush) {
  const TableEntry& entry = flush.entry;  // where it must lead, or empty
  Shard& shard = type.shards[id.value];
  core::Route& route = shard.route;
  // A table may name an owner that died before this node joined. Nothing was sent there.
  if (!linked(route.via())) return entry.owner == kNoNode;
  if (route.fence_id() != 0) return false;
  if (entry.owner == kNoNode) {
    if (route.may_send()) router_.act(type, id, route.flush(route.via()));
    return true;
  }
  if (!route.may_send() || route.via() != entry.owner || route.generation() != entry.generation)
    return false;
  shard.proxies = true;
  // A former owner has forwarded its clients' messages, perhaps through other former owners. Its
  // own have gone straight to the owner, so it fences one way after the other.
  const bool region_first = entry.owner != context_.self() && shard.region.takes() &&
                            std::ranges::count(flush.fenced_region, id) == 0;
  if (region_first) flush.fenced_region.push_back(id);
  router_.act(type, id, route.flush(region_first ? context_.self() : entry.owner));
  return !region_first;
}

}  // namespace shardbus::runtime
