#include "core/coordinator/shard_book.hpp"

#include <algorithm>
#include <utility>

#include "base/model/table.hpp"

namespace shardbus::coordinator {

void ShardBook::start_term(const AllocationTable& known) {
  changes_.clear();
  changed_maps_.clear();
  orders_changed_ = false;
  new_version_ = true;
  types_.clear();
  adopt(known);
}

void ShardBook::adopt(const AllocationTable& known) {
  table_ = known;
  for (const TypeTable& rows : table_.types) {
    Type* type = ensure_type(rows.name, rows.shard_count);
    if (type == nullptr) continue;
    for (std::uint32_t i = 0; i < rows.entries.size(); ++i)
      type->grow(ShardId{i}).entry = rows.entries[i];
    type->map.adopt(rows.map, rows.unsettled);
  }
}

// nullptr where the type is known with another count: the first one stays.
Type* ShardBook::ensure_type(const std::string& name, std::uint32_t shard_count) {
  const auto [found, added] = types_.try_emplace(name, name, shard_count);
  Type& type = found->second;
  // A member that has not reported may own shards of a type that this node hears of only now.
  const bool unsure = tenure_.mode == Mode::active && !members_.missing().empty();
  for (std::size_t i = 0; added && unsure && i < shard_count; ++i) type.shards[i].held = true;
  return type.count() == shard_count ? &type : nullptr;
}

void ShardBook::learn_types() {
  for (const Peer& peer : members_.peers()) {
    if (peer.state != MemberState::up || peer.dead) continue;
    for (const HostedType& hosted : peer.hosts) {
      const bool fits = hosted.shard_count > 0 && ensure_type(hosted.name, hosted.shard_count);
      if (!fits) ++tenure_.ignored_reports;
    }
  }
  note_strict();
}

// Also of hosts that leave or died: their shards are what has to be waited for.
void ShardBook::note_strict() {
  for (const Peer& peer : members_.peers()) {
    for (const HostedType& hosted : peer.hosts) {
      const auto type = types_.find(hosted.name);
      if (type != types_.end() && hosted.placement.strict) type->second.strict = true;
    }
  }
}

Shard* ShardBook::find_shard(const ShardName& name) {
  const auto type = types_.find(name.type);
  if (type == types_.end() || name.shard.value >= type->second.shards.size()) return nullptr;
  return &type->second.shards[name.shard.value];
}

// When nodes come or go what was balanced is not so any more, and what has moved may move again:
// also what fled from a node that left or was drained, and is here again.
void ShardBook::end_rests() {
  for (auto& [name, type] : types_) {
    for (Shard& shard : type.shards) {
      if (!shard.rests_by_order) shard.rests_until = Time{};
    }
  }
}

// Another host or an operator may have removed the cause.
void ShardBook::retry_refused() {
  for (auto& [name, type] : types_) {
    for (Shard& shard : type.shards) {
      shard.retry_at = {};
      shard.retry_wait = {};
    }
  }
}

void ShardBook::set_entry(const ShardName& name, Shard& shard, const TableEntry& entry, Cause cause,
                          const std::string& actor) {
  shard.entry = entry;
  const auto count = types_.at(name.type).count();
  const TableEntry* published = find_entry(table_, name);
  if (published != nullptr ? *published == entry : entry == TableEntry{}) return;
  changes_.push_back(TableChange{name, count, entry, cause, actor});
  shardbus::set_entry(table_, changes_.back());
}

void ShardBook::set_orders(Orders orders) {
  if (orders == table_.orders) return;
  table_.orders = std::move(orders);
  orders_changed_ = true;
}

void ShardBook::record_map(const TypeMap& type) {
  set_map(table_, type);
  changed_maps_.push_back(type);
}

void ShardBook::publish(std::vector<Output>& out) {
  if (changes_.empty() && changed_maps_.empty() && !new_version_ && !orders_changed_) return;
  new_version_ = false;
  TableDelta delta;
  delta.from = table_.version;
  table_.version = TableVersion{tenure_.term, tenure_.config.self, ++table_number_};
  delta.to = table_.version;
  delta.changes = std::move(changes_);
  changes_.clear();
  delta.maps = std::exchange(changed_maps_, {});
  delta.new_orders = std::exchange(orders_changed_, false);
  if (delta.new_orders) delta.orders = table_.orders;
  out.emplace_back(Publish{std::move(delta)});
}

bool ShardBook::drained(NodeKey node) const {
  if (tenure_.mode != Mode::active || contains(members_.missing(), node)) return false;
  for (const auto& [name, type] : types_) {
    for (const Shard& shard : type.shards) {
      if (shard.entry.owner == node || shard.former == node) return false;
      if (shard.op.kind == OpKind::none) continue;
      if (shard.op.from == node || shard.op.to == node || shard.op.prefer == node) return false;
    }
  }
  return true;
}

std::vector<Handoff> ShardBook::handoffs() const {
  std::vector<Handoff> result;
  for (const auto& [name, type] : types_) {
    for (std::uint32_t i = 0; i < type.shards.size(); ++i) {
      if (type.shards[i].op.kind == OpKind::none) continue;
      result.push_back(Handoff{ShardName{name, ShardId{i}}, type.shards[i].op});
    }
  }
  return result;
}

std::size_t ShardBook::waiting_moves() const {
  std::size_t count = 0;
  for (const auto& [name, type] : types_) {
    for (const Shard& shard : type.shards) count += shard.wanted ? 1 : 0;
  }
  return count;
}

Holdings ShardBook::holdings() const {
  Holdings result;
  for (const auto& [name, type] : types_) {
    std::vector<Holder>& holders = result[name];
    for (const Shard& shard : type.shards) {
      const bool moving = shard.op.kind != OpKind::none;
      holders.push_back({moving ? shard.op.to : shard.entry.owner, moving});
    }
  }
  return result;
}

Loads ShardBook::loads() const {
  Loads result;
  for (const auto& [name, type] : types_) {
    for (const Shard& shard : type.shards) {
      ++result[shard.op.kind != OpKind::none ? shard.op.to : shard.entry.owner];
    }
  }
  return result;
}

}  // namespace shardbus::coordinator
