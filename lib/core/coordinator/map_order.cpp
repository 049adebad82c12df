#include "core/coordinator/map_order.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "base/model/text.hpp"
#include "core/coordinator/next_map.hpp"

namespace shardbus::coordinator {
namespace {

const Peer* living_peer(const std::vector<Peer>& peers, NodeKey key) {
  const auto peer = std::ranges::find(peers, key, &Peer::key);
  return peer == peers.end() || peer->dead ? nullptr : &*peer;
}

// Why the type's map cannot change now; ok if it can.
Ordered check_cluster(const MapOrderView& view) {
  const TypeMap& type = view.map.type();
  for (const Peer& peer : view.peers) {
    const HostedType* const hosted = find_hosted(peer.hosts, type.type);
    if (hosted != nullptr && !hosted->placement.partitioner.empty()) {
      return {Errc::invalid_argument, "type " + type.type + " has the custom partitioner '" +
                                          hosted->placement.partitioner +
                                          "', which alone decides the shard of an id"};
    }
    if (peer.dead || !peer.reachable || !peer.heard || contains(view.unreported, peer.key))
      return {Errc::not_ready,
              "node '" + peer.name + "' is not heard; wait until it is back or removed"};
  }
  if (std::string why = why_no_maps(view.peers); !why.empty())
    return {Errc::config_mismatch, std::move(why)};
  // Only a shard's owner notices a map that its former owner left in the store.
  const std::uint32_t slots = slots_of(type.map, type.shard_count);
  for (ShardId id{0}; id.value < slots; ++id.value) {
    if (view.map.uses(id) && living_peer(view.peers, view.owner(id)) == nullptr)
      return {Errc::not_ready, shardbus::to_text(ShardName{type.type, id}) + " has no owner yet"};
  }
  if (view.map.idle()) return {};
  return {Errc::not_ready, "another split or merge of " + type.type + " is in progress"};
}

Ordered describe_change(Time now, const Order& order, const MapOrderView& view,
                        const NextMap& next) {
  const bool adds = !view.map.uses(next.to);
  if (adds && !has_room_for_cut(view.table, next.key))
    return {Errc::exhausted, "the table of all types is full (73728 shards); merge some first"};
  const ShardName from{order.shard.type, next.from};
  if (!adds && std::ranges::count(view.table.orders.pins, from, &Pin::shard) > 0)
    return {Errc::invalid_argument, shardbus::to_text(from) + " is pinned; unpin it first"};
  MapChange change{.ticket = {},
                   .kind = order.kind,
                   .type = from.type,
                   .from = next.from,
                   .to = next.to,
                   .key = next.key,
                   .node = view.next_owner(adds ? next.from : next.to),
                   .source = view.next_owner(next.from),
                   .version = view.map.next_version(),
                   .actor = order.actor,
                   .started = now};
  const Peer* const owner = living_peer(view.peers, change.node);
  const Peer* const source = living_peer(view.peers, change.source);
  if (owner == nullptr || !view.may_own(*owner) || source == nullptr)
    return {Errc::not_ready,
            shardbus::to_text(from) + " or its other half has no owner that stays"};
  return {Errc::ok, {}, std::move(change)};
}

}  // namespace

PlannedChange plan_map_change(Time now, const Order& order, const MapOrderView& view) {
  if (Ordered refusal = check_cluster(view); refusal.code != Errc::ok) return {std::move(refusal)};
  Result<NextMap> next = next_map(view.map.type(), order);
  if (!next) return {{next.error().code(), next.error().text()}};
  Ordered answer = describe_change(now, order, view, *next);
  return {std::move(answer), std::move(next->cuts)};
}

}  // namespace shardbus::coordinator
