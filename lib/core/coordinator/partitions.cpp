// Connects each type's Repartitioner to the coordinator's shards and table.
#include <algorithm>

#include "base/model/table.hpp"
#include "base/model/text.hpp"
#include "core/coordinator/coordinator.hpp"
#include "core/coordinator/next_map.hpp"

namespace shardbus::coordinator {

class Coordinator::TypeShards final : public ShardControl {
 public:
  TypeShards(Coordinator& coordinator, Type& type, Time now)
      : coordinator_(coordinator), type_(type), now_(now) {}

  [[nodiscard]] TableEntry entry(ShardId shard) const override { return at(shard).entry; }
  [[nodiscard]] bool busy(ShardId shard) const override {
    const Shard& one = at(shard);
    return one.op.kind != OpKind::none || one.held || coordinator_.alive(one.former);
  }
  Generation fresh_generation() override { return coordinator_.next_generation(); }
  void hand_off(ShardId shard, NodeKey to, Cause cause, const std::string& actor) override {
    const NodeKey from = entry(shard).owner;
    coordinator_.start(now_, at(shard), OpKind::handoff, from, to, from, cause).actor = actor;
  }
  void rehome(ShardId shard, const TableEntry& next, Cause cause,
              const std::string& actor) override {
    at(shard).op = {OpKind::rehome, {}, next.owner, {},   next.generation, {},
                    now_,           {}, cause,      actor};
  }

 private:
  [[nodiscard]] Shard& at(ShardId shard) const { return type_.grow(shard); }

  Coordinator& coordinator_;
  Type& type_;
  Time now_;
};

void Coordinator::note_stored(const std::vector<TypeMap>& types) {
  for (const TypeMap& type : types) {
    const std::pair key(type.type, type.shard_count);
    if (stored_maps_.size() >= kStoredMapsMax && !stored_maps_.contains(key)) continue;
    PartitionMap& known = stored_maps_[key];
    known = std::max(known, type.map);
  }
}

void Coordinator::note_partitioned(const PartitionAnswer& answer) {
  const auto type = types_.find(answer.type.type);
  // A node with the feature cannot tell that another member lacks it.
  const bool readable = answer.ticket.known() || why_no_maps().empty();
  if (stopped_ || mode_ != Mode::active || type == types_.end() || !readable ||
      type->second.count() != answer.type.shard_count) {
    ++ignored_answers_;
    return;
  }
  dirty_ = true;
  type->second.map.on_answer(answer);
}

std::string Coordinator::why_no_maps() const {
  for (const Peer& peer : peers_) {
    if (peer.dead || has_partitions_feature(peer)) continue;
    return "node '" + peer.name +
           (peer.heard ? "' cannot split shards; upgrade it" : "' has not been heard yet");
  }
  return {};
}

// After a restart of the whole cluster. False: the type must wait, as it is not known yet whether
// all members can read its map.
bool Coordinator::restore_map(const std::string& name, Type& type) {
  const auto stored = stored_maps_.find({name, type.count()});
  if (stored == stored_maps_.end() || stored->second <= type.map.type().map) return true;
  const auto used = [](const Shard& shard) {
    return shard.entry.generation.known() || shard.op.kind != OpKind::none;
  };
  if (std::ranges::none_of(type.shards, used)) {
    const auto unknown = [](const Peer& peer) { return !peer.dead && !peer.heard; };
    if (std::ranges::any_of(peers_, unknown)) return false;
    const std::string why = why_no_maps();
    why.empty()
        ? type.map.learn(stored->second)
        : notes_.push_back({"partition.failed", name + ": its stored map is not used: " + why});
  }
  stored_maps_.erase(stored);
  return true;
}

void Coordinator::repartition(Time now, const std::string& name, Type& type,
                              std::vector<Output>& out) {
  type.awaits_map = !restore_map(name, type);
  TypeShards shards(*this, type, now);
  deadline_ = std::min(deadline_, type.map.step({now, peers_, shards, out}));
  const TypeMap& current = type.map.type();
  type.grow(ShardId{slots_of(current.map, type.count()) - 1});
  const TypeTable* const rows = find_type(table_, name);
  const bool published =
      rows != nullptr && rows->map == current.map && rows->unsettled == current.unsettled;
  if (current.map.version > 0 && !published) {
    set_map(table_, current);
    changed_maps_.push_back(current);
    for (ShardId id{0}; id.value < type.shards.size(); ++id.value) {
      if (type.map.ties(id)) balancer_.forget(name, id);
    }
  }
  // A member that has not reported may have a newer map, in which these shards are in use.
  if (somebody_is_missing()) return;
  for (ShardId id{type.count()}; id.value < type.shards.size(); ++id.value) {
    Shard& shard = type.shards[id.value];
    if (shard.entry.owner == kNoNode || type.map.uses(id) || type.map.ties(id) || shards.busy(id))
      continue;
    shard.wanted.reset();
    Orders orders = table_.orders;  // a pin would hold for the next shard with this number
    std::erase_if(orders.pins, [&](const Pin& pin) { return pin.shard == ShardName{name, id}; });
    set_orders(std::move(orders));
    wait_for_former(now, shard, shard.entry.owner);
    set_entry({name, id}, shard, {kNoNode, next_generation()}, Cause::merged);
  }
}

// Why a type's map cannot change now; ok if it can.
Ordered Coordinator::check_map_change(const std::string& name, const Type& type) const {
  for (const Peer& peer : peers_) {
    const HostedType* const hosted = find_hosted(peer.hosts, name);
    if (hosted != nullptr && !hosted->placement.partitioner.empty()) {
      return {Errc::invalid_argument, "type " + name + " has the custom partitioner '" +
                                          hosted->placement.partitioner +
                                          "', which alone decides the shard of an id"};
    }
    if (peer.dead || !peer.reachable || !peer.heard || contains(missing_, peer.key))
      return {Errc::not_ready,
              "node '" + peer.name + "' is not heard; wait until it is back or removed"};
  }
  if (std::string why = why_no_maps(); !why.empty()) return {Errc::config_mismatch, std::move(why)};
  // Only a shard's owner notices a map that its former owner left in the store.
  for (ShardId id{0}; id.value < type.shards.size(); ++id.value) {
    if (type.map.uses(id) && !alive(type.shards[id.value].entry.owner))
      return {Errc::not_ready, shardbus::to_text(ShardName{name, id}) + " has no owner yet"};
  }
  if (type.map.idle()) return {};
  return {Errc::not_ready, "another split or merge of " + name + " is in progress"};
}

Ordered Coordinator::order_map(Time now, const Order& order) {
  const std::string& name = order.shard.type;
  const auto found = types_.find(name);
  if (found == types_.end()) return {Errc::no_such_type, name};
  Type& type = found->second;
  if (Ordered refusal = check_map_change(name, type); refusal.code != Errc::ok) return refusal;
  Result<NextMap> next = next_map(type.map.type(), order);
  if (!next) return {next.error().code(), next.error().text()};
  const bool adds = !type.map.uses(next->to);
  if (adds && !has_room_for_cut(table_, next->key))
    return {Errc::exhausted, "the table of all types is full (73728 shards); merge some first"};
  const ShardName from{name, next->from};
  if (!adds && std::ranges::count(table_.orders.pins, from, &Pin::shard) > 0)
    return {Errc::invalid_argument, shardbus::to_text(from) + " is pinned; unpin it first"};
  const auto next_owner = [&type](ShardId id) {
    const Shard& shard = type.grow(id);
    return shard.op.kind == OpKind::none ? shard.entry.owner : shard.op.to;
  };
  MapChange change{.ticket = {},
                   .kind = order.kind,
                   .type = name,
                   .from = next->from,
                   .to = next->to,
                   .key = next->key,
                   .node = next_owner(adds ? next->from : next->to),
                   .source = next_owner(next->from),
                   .version = type.map.next_version(),
                   .actor = order.actor,
                   .started = now};
  const Peer* const owner = find(change.node);
  if (owner == nullptr || !may_own(*owner, name, type.count()) || !usable(change.source))
    return {Errc::not_ready,
            shardbus::to_text(from) + " or its other half has no owner that stays"};
  if (!order.dry_run) {
    change.ticket = next_generation();
    type.map.begin(change, std::move(next->cuts));
  }
  return {Errc::ok, {}, std::move(change)};
}

bool Coordinator::repartitions() const {
  return !stopped_ &&
         std::ranges::any_of(types_, [](const auto& type) { return !type.second.map.idle(); });
}

std::vector<MapChange> Coordinator::map_changes() const {
  std::vector<MapChange> all;
  for (const auto& [name, type] : types_) {
    for (MapChange& change : type.map.changes()) all.push_back(std::move(change));
  }
  return all;
}

}  // namespace shardbus::coordinator
