#include "core/coordinator/order_desk.hpp"

#include <algorithm>
#include <utility>

#include "base/model/text.hpp"

namespace shardbus::coordinator {

namespace {

// The table with its orders fits one frame (PROTOCOL.md "Limits").
constexpr std::size_t kPinsMax = 256;
constexpr std::size_t kOrderedNodesMax = 128;

void add(std::vector<std::string>& names, const std::string& name) {
  const auto place = std::lower_bound(names.begin(), names.end(), name);
  if (place == names.end() || *place != name) names.insert(place, name);
}

void remove(std::vector<std::string>& names, const std::string& name) {
  std::erase(names, name);
}

Ordered refused(Errc code, std::string text) {
  return Ordered{code, std::move(text)};
}

std::string being_drained(const std::string& node) {
  return "node '" + node + "' is being drained, and gets no shards: `uncordon` it first";
}

// Why a node may not own shards of a type at this moment.
std::string why_not_own(const Peer& peer, const std::string& type) {
  const std::string node = "node '" + peer.name + "' ";
  if (peer.state != MemberState::up || peer.leaving) return node + "is not up, or leaves";
  if (peer.dead || !peer.reachable) return node + "is not heard";
  return node + "hosts no '" + type +
         "': it is a proxy, lacks the role, has other settings, or has no worker of it";
}

}  // namespace

Ordered OrderDesk::order(Time now, const Order& order) {
  if (tenure_.stopped || tenure_.mode != Mode::active) {
    return refused(Errc::not_ready, "this node does not decide; ask the coordinator again");
  }
  tenure_.dirty = true;
  book_.retry_refused();
  switch (order.kind) {
    case OrderKind::cordon:
    case OrderKind::drain:
    case OrderKind::uncordon:
      return order_node(order);
    case OrderKind::suspend:
    case OrderKind::resume: {
      Orders orders = book_.table().orders;
      orders.suspended = order.kind == OrderKind::suspend;
      resumed_by_ = orders.suspended ? "" : order.actor;
      book_.set_orders(std::move(orders));
      return {};
    }
    case OrderKind::move:
    case OrderKind::pin:
    case OrderKind::unpin:
      return order_shard(order);
    case OrderKind::apply:
      return order_plan(now, order);
    case OrderKind::split:
    case OrderKind::merge:
    case OrderKind::isolate:
    case OrderKind::release:
      return maps_.order_map(now, order);
    case OrderKind::confirm:
      break;
  }
  return refused(Errc::invalid_argument, "no such order");
}

// A node that is gone may still be uncordoned.
Ordered OrderDesk::order_node(const Order& order) {
  Orders orders = book_.table().orders;
  const Peer* peer = members_.find_named(order.node);
  const bool named = std::ranges::binary_search(orders.cordoned, order.node) ||
                     std::ranges::binary_search(orders.draining, order.node);
  if (peer == nullptr && !(named && order.kind == OrderKind::uncordon)) {
    return refused(Errc::no_such_node, "no member is named '" + order.node + "'");
  }
  if (order.kind == OrderKind::cordon && std::ranges::binary_search(orders.draining, order.node)) {
    return refused(Errc::invalid_argument, being_drained(order.node));
  }
  remove(orders.cordoned, order.node);
  remove(orders.draining, order.node);
  if (order.kind == OrderKind::drain) {
    std::string why = why_not_drain(*peer);
    if (!why.empty()) return refused(Errc::invalid_argument, std::move(why));
    add(orders.draining, order.node);
  }
  if (order.kind == OrderKind::cordon) add(orders.cordoned, order.node);
  if (std::max(orders.cordoned.size(), orders.draining.size()) > kOrderedNodesMax) {
    return refused(Errc::exhausted, "at most 128 nodes can be cordoned, and as many drained");
  }
  ordered_by_[order.node] = order.actor;
  book_.set_orders(std::move(orders));
  return {};
}

std::string OrderDesk::why_not_drain(const Peer& peer) const {
  for (const auto& [name, type] : book_.types()) {
    const bool owns = std::any_of(type.shards.begin(), type.shards.end(), [&](const Shard& shard) {
      return shard.entry.owner == peer.key;
    });
    if (!owns) continue;
    const std::vector<const Peer*> homes = homes_.homes_for(name, type.count());
    const bool other = std::any_of(homes.begin(), homes.end(), [&](const Peer* one) {
      return one->key != peer.key && !homes_.cordoned(*one);
    });
    if (other) continue;
    return "no other node may take the shards of '" + name + "' from '" + peer.name +
           "': start one that hosts it, or uncordon one";
  }
  return {};
}

Ordered OrderDesk::order_shard(const Order& order) {
  Shard* shard = book_.find_shard(order.shard);
  if (shard == nullptr || !book_.types().at(order.shard.type).map.uses(order.shard.shard)) {
    const auto type = book_.types().find(order.shard.type);
    if (type == book_.types().end()) {
      return refused(Errc::no_such_type,
                     order.shard.type + "; `shardbusctl shards` lists the types");
    }
    return refused(
        Errc::invalid_argument,
        "there is no shard " + shardbus::to_text(order.shard) + ": they are 0.." +
            std::to_string(type->second.count() - 1) +
            (type->second.map.type().map.cuts.empty() ? ""
                                                      : " and those in `shardbusctl partitions`"));
  }
  Orders orders = book_.table().orders;
  std::erase_if(orders.pins, [&](const Pin& pin) { return pin.shard == order.shard; });
  pinned_by_.erase(order.shard);
  if (order.kind == OrderKind::unpin) {
    book_.set_orders(std::move(orders));
    return {};
  }
  const Peer* peer = members_.find_named(order.node);
  if (order.kind == OrderKind::pin) {
    const Pin pin{order.shard, order.node};
    const auto less = [](const Pin& a, const Pin& b) { return a.shard < b.shard; };
    orders.pins.insert(std::upper_bound(orders.pins.begin(), orders.pins.end(), pin, less), pin);
    if (orders.pins.size() > kPinsMax) {
      return refused(Errc::exhausted, "at most 256 shards can be pinned");
    }
    pinned_by_[order.shard] = order.actor;
    book_.set_orders(std::move(orders));
    return {};
  }
  if (peer == nullptr) {
    return refused(Errc::no_such_node, "no member is named '" + order.node + "'");
  }
  const std::size_t count = book_.types().at(order.shard.type).count();
  if (!homes_.may_own(*peer, order.shard.type, count)) {
    return refused(Errc::invalid_argument, why_not_own(*peer, order.shard.type));
  }
  if (std::ranges::binary_search(orders.draining, order.node)) {
    return refused(Errc::invalid_argument, being_drained(order.node));
  }
  if (const NodeKey pin = homes_.pin_of(order.shard); pin != kNoNode && pin != peer->key) {
    return refused(Errc::invalid_argument,
                   shardbus::to_text(order.shard) + " is pinned to another node: unpin it first");
  }
  if (!members_.usable(shard->entry.owner)) {
    return refused(Errc::not_ready, shardbus::to_text(order.shard) + " has no owner that is heard");
  }
  shard->wanted = PlannedMove{order.shard, shard->entry.owner, peer->key, Cause::ordered};
  shard->wanted_by = order.actor;
  return {};
}

Ordered OrderDesk::order_plan(Time now, const Order& order) {
  const Plan plan = planning_.plan(now);
  if (plan.id != order.plan) {
    return refused(Errc::stale_plan, "plan '" + order.plan + "' is none any more; it is '" +
                                         plan.id + "' with " + std::to_string(plan.moves.size()) +
                                         " moves now");
  }
  for (const PlannedMove& move : plan.moves) {
    Shard& shard = *book_.find_shard(move.shard);
    shard.wanted = move;
    // Who drains, pins or leaves is a reason of its own; for balance alone it would not move now.
    if (move.cause == Cause::balance) shard.wanted->cause = Cause::ordered;
    shard.wanted_by = order.actor;
  }
  return Ordered{Errc::ok, std::to_string(plan.moves.size())};
}

// Whose order a planned move follows; empty: nobody's, or that of an earlier coordinator's time.
std::string OrderDesk::actor_of(Cause cause, const ShardName& shard,
                                const PlacementMove& move) const {
  const auto by = [this](NodeKey key) {
    const Peer* peer = members_.find(key);
    const auto known = peer == nullptr ? ordered_by_.end() : ordered_by_.find(peer->name);
    return known == ordered_by_.end() ? std::string() : known->second;
  };
  if (cause == Cause::pinned) {
    const auto pinned = pinned_by_.find(shard);
    return pinned == pinned_by_.end() ? "" : pinned->second;
  }
  if (cause == Cause::drained) return by(move.from);
  if (cause != Cause::balance) return {};
  const std::string uncordoned = by(move.to);
  return uncordoned.empty() ? resumed_by_ : uncordoned;
}

// After nodes came or went, what is levelled is so for that reason.
void OrderDesk::end_levelling_orders() {
  resumed_by_.clear();
  std::erase_if(ordered_by_, [this](const auto& entry) {
    return !std::ranges::binary_search(book_.table().orders.draining, entry.first) &&
           !std::ranges::binary_search(book_.table().orders.cordoned, entry.first);
  });
}

// Others may have decided meanwhile, and undone or repeated the orders.
void OrderDesk::forget_actors() {
  ordered_by_.clear();
  pinned_by_.clear();
  resumed_by_.clear();
}

}  // namespace shardbus::coordinator
