#include "core/coordinator/map_changes.hpp"

#include <algorithm>
#include <utility>

#include "base/model/table.hpp"
#include "core/coordinator/map_order.hpp"

namespace shardbus::coordinator {

namespace {

class TypeShards final : public ShardControl {
 public:
  TypeShards(Tenure& tenure, const Members& members, Handoffs& handoffs, Type& type, Time now)
      : tenure_(tenure), members_(members), handoffs_(handoffs), type_(type), now_(now) {}

  [[nodiscard]] TableEntry entry(ShardId shard) const override { return at(shard).entry; }
  [[nodiscard]] bool busy(ShardId shard) const override {
    const Shard& one = at(shard);
    return one.op.kind != OpKind::none || one.held || members_.alive(one.former);
  }
  Generation fresh_generation() override { return tenure_.next_generation(); }
  void hand_off(const MapChange& change, Cause cause) override {
    const NodeKey from = entry(change.from).owner;
    Op& op =
        handoffs_.start(now_, at(change.from), OpKind::handoff, from, change.node, from, cause);
    op.actor = change.actor;
    op.automatic = change.automatic;
  }
  void rehome(ShardId shard, const TableEntry& next, Cause cause,
              const std::string& actor) override {
    at(shard).op = {OpKind::rehome, {}, next.owner, {},   next.generation, {},
                    now_,           {}, cause,      actor};
  }

 private:
  [[nodiscard]] Shard& at(ShardId shard) const { return type_.grow(shard); }

  Tenure& tenure_;
  const Members& members_;
  Handoffs& handoffs_;
  Type& type_;
  Time now_;
};

}  // namespace

Ordered MapChanges::order_map(Time now, const Order& order) {
  const std::string& name = order.shard.type;
  const auto found = book_.types().find(name);
  if (found == book_.types().end()) return {Errc::no_such_type, name};
  Type& type = found->second;
  const auto owner = [&type](ShardId id) { return type.grow(id).entry.owner; };
  const auto next_owner = [&type](ShardId id) {
    const Shard& shard = type.grow(id);
    return shard.op.kind == OpKind::none ? shard.entry.owner : shard.op.to;
  };
  const auto hosts = [&](const Peer& peer) { return homes_.may_own(peer, name, type.count()); };
  auto [answer, cuts] = plan_map_change(
      now, order,
      {members_.peers(), members_.missing(), book_.table(), type.map, owner, next_owner, hosts});
  if (answer.change && !order.dry_run) {
    answer.change->ticket = tenure_.next_generation();
    answer.change->automatic = order.automatic;
    if (order.automatic && !type.map.uses(answer.change->to)) cuts.back().automatic = true;
    type.map.begin(*answer.change, std::move(cuts));
  }
  return answer;
}

void MapChanges::note_partitioned(const PartitionAnswer& answer) {
  const auto type = book_.types().find(answer.type.type);
  // A node with the feature cannot tell that another member lacks it.
  const bool readable = answer.ticket.known() || why_no_maps(members_.peers()).empty();
  if (tenure_.stopped || tenure_.mode != Mode::active || type == book_.types().end() || !readable ||
      type->second.count() != answer.type.shard_count) {
    ++tenure_.ignored_answers;
    return;
  }
  tenure_.dirty = true;
  type->second.map.on_answer(answer);
}

void MapChanges::repartition(Time now, const std::string& name, Type& type,
                             std::vector<Output>& out) {
  const bool placed = std::ranges::any_of(type.shards, [](const Shard& shard) {
    return shard.entry.generation.known() || shard.op.kind != OpKind::none;
  });
  type.awaits_map = !stored_maps_.restore(type.map, members_.peers(), placed, tenure_.notes);
  TypeShards shards(tenure_, members_, handoffs_, type, now);
  tenure_.wake_at(type.map.step({now, members_.peers(), shards, out}));
  const TypeMap& current = type.map.type();
  type.grow(ShardId{slots_of(current.map, type.count()) - 1});
  const TypeTable* const rows = find_type(book_.table(), name);
  const bool published =
      rows != nullptr && rows->map == current.map && rows->unsettled == current.unsettled;
  if (current.map.version > 0 && !published) {
    book_.record_map(current);
    revise_loads(name, type);
  }
  // A member that has not reported may have a newer map, in which these shards are in use.
  if (members_.somebody_is_missing()) return;
  for (ShardId id{type.count()}; id.value < type.shards.size(); ++id.value) {
    Shard& shard = type.shards[id.value];
    if (shard.entry.owner == kNoNode || type.map.uses(id) || type.map.ties(id) || shards.busy(id))
      continue;
    shard.wanted.reset();
    Orders orders = book_.table().orders;  // a pin would hold for the next shard with this number
    std::erase_if(orders.pins, [&](const Pin& pin) { return pin.shard == ShardName{name, id}; });
    book_.set_orders(std::move(orders));
    formers_.wait_for_former(now, shard, shard.entry.owner);
    book_.set_entry({name, id}, shard, {kNoNode, tenure_.next_generation()}, Cause::merged);
  }
}

// Under the autopilot moves follow at once, so the changed shards must not look idle.
void MapChanges::revise_loads(const std::string& name, const Type& type) {
  const std::vector<MapChange> changes = type.map.changes();
  if (tenure_.config.autopilot.mode == AutopilotMode::act && !changes.empty() &&
      changes.back().phase == MapChange::Phase::publishing)
    return balancer_.transfer(changes.back());
  for (ShardId id{0}; id.value < type.shards.size(); ++id.value) {
    if (type.map.ties(id)) balancer_.forget(name, id);
  }
}

bool MapChanges::repartitions() const {
  return !tenure_.stopped && std::ranges::any_of(book_.types(), [](const auto& type) {
    return !type.second.map.idle();
  });
}

std::vector<MapChange> MapChanges::map_changes() const {
  std::vector<MapChange> all;
  for (const auto& [name, type] : book_.types()) {
    for (MapChange& change : type.map.changes()) all.push_back(std::move(change));
  }
  return all;
}

}  // namespace shardbus::coordinator
