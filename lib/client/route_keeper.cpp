#include "client/route_keeper.hpp"

#include "client/table_rules.hpp"

namespace shardbus::client {

void RouteKeeper::act(Type& type, std::uint32_t shard, core::Route::Step step) {
  if (step.send_fence) send_fence(type, shard);
  if (step.release) router_.release(type, shard);
}

void RouteKeeper::send_fence(Type& type, std::uint32_t index) {
  const core::Route& route = type.shards[index].route;
  if (!std::exchange(type.shards[index].fenced, true)) {
    fenced_.emplace_back(&type, index);
    next_fence_check_ = std::min(next_fence_check_, now_ + kFenceRetry);
  }
  wire::Fence fence;
  fence.shard = {type.name, ShardId{index}};
  if (const SplitRoute* const split = type.shards[index].split.get()) {
    fence.id = split->fence_id();
    for (const NodeKey node : split->awaited()) (void)sessions_.send(node, fence);
    return;
  }
  fence.id = route.fence_id();
  fence.generation = route.generation();
  fence.target = route.owner();
  // The way has a session, or had one whose loss opens the route; a full one is tried again.
  (void)sessions_.send(route.via(), fence);
}

// A fence, or its answer, may have been lost between nodes.
void RouteKeeper::check_fences() {
  if (now_ < next_fence_check_) return;
  next_fence_check_ = kNever;
  for (const auto& [type, index] : std::exchange(fenced_, {})) {
    Shard& shard = type->shards[index];
    shard.fenced = false;
    if (shard.split != nullptr && !shard.split->awaited().empty()) send_fence(*type, index);
    core::Route& route = shard.route;
    if (route.fence_id() == 0) continue;
    // A new coordinator's table has had time to arrive once the fence was repeated in vain.
    const bool overdue = std::exchange(shard.repeated_fence, route.fence_id()) == route.fence_id();
    const auto listed = overdue && !sessions_.ready(route.owner())
                            ? replacement_of_foreign(table_, {type->name, ShardId{index}},
                                                     {route.owner(), route.generation()})
                            : std::nullopt;
    if (listed) route.forget_owner();
    act(*type, index, listed ? route.on_entry(*listed) : core::Route::Step{.send_fence = true});
  }
}

// A next owner answers fences before the shard is its own. If it dies, and with it the coordinator
// that knew of the move, the old owner goes on under its older generation (PROTOCOL.md section 8).
void RouteKeeper::learn(Type& type, std::uint32_t index, const TableEntry& entry,
                        const wire::ClientTable& table) {
  core::Route& route = type.shards[index].route;
  const Term rebuilt = table.table.version.term;
  const NodeKey owner = route.owner();
  // After a split brain, the side that is gone may have used the same term as the one that remains.
  const Generation known = route.generation();
  const bool other_side = known.term == rebuilt && known.claimant != table.table.version.claimant;
  if (entry.generation < known && (known.term < rebuilt || other_side)) {
    const bool carries = route.via() == owner && sessions_.carries(owner);  // its end tells enough
    if (!lists_node(table, owner) && !carries) {
      act(type, index, route.on_dead(owner));
      if (other_side) route.forget_owner();
    }
  }
  act(type, index, route.on_entry(entry, rebuilt));
}

// A cluster that was founded anew counts from the beginning.
void RouteKeeper::forget_owners() {
  for (Type& type : router_.types()) {
    for (Shard& shard : type.shards) shard.route.forget_owner();
  }
}

// What an ordinary route has under way becomes the split route's to fence.
void RouteKeeper::learn_map(Type& type, const TypeTable& rows) {
  for (const Cut& cut : rows.map.cuts) {
    Shard& shard = type.shards[cut.root.value];
    if (shard.split != nullptr) continue;
    const NodeKey via = shard.route.via();
    const bool used = shard.route.used() && sessions_.carries(via);
    shard.split = std::make_unique<SplitRoute>(cut.root, used ? via : kNoNode);
    (void)shard.route.on_way_lost(via);
  }
  for (const Shard& shard : type.shards) {
    if (shard.split != nullptr) shard.split->on_map(rows);
  }
}

// Follows every input of a split route.
void RouteKeeper::settle_split(Type& type, std::uint32_t index) {
  std::unique_ptr<SplitRoute>& split = type.shards[index].split;
  if (split == nullptr) return;
  split->prefer_owners([this](NodeKey node) { return sessions_.stays(node); });
  if (split->needs_fence()) {
    split->open_fence(++split_fences_);
    send_fence(type, index);
  }
  if (split->ended()) split.reset();
  router_.release(type, index);
}

void RouteKeeper::on_fence_answer(NodeKey via, const wire::FenceOk& answer) {
  Type* const type = router_.find_type(answer.shard.type);
  const std::uint32_t index = answer.shard.shard.value;
  if (type == nullptr || index >= type->shards.size()) return;
  Shard& shard = type->shards[index];
  if (shard.split != nullptr) {
    shard.split->on_fence_answer(via, answer.id);
    return settle_split(*type, index);
  }
  act(*type, index,
      answer.lost ? shard.route.on_path_lost(answer.id)
                  : shard.route.on_fence_ok(answer.id, answer.node, answer.generation,
                                            sessions_.ready(answer.node)));
}

void RouteKeeper::on_table(const wire::ClientTable& table, bool has_maps) {
  const bool older = has_table_ && table.table.version < table_.table.version;
  if (older && !anew_ && !of_new_cluster(table, table_.table.version)) return;
  if (older) forget_owners();
  anew_ = false;
  table_ = table;
  has_table_ = true;
  std::vector<std::string> wanted = addresses_;
  for (const NodeInfo& node : table.nodes) {
    wanted.push_back(node.front);
    sessions_.open(node.front);
  }
  sessions_.keep_only(wanted);
  sessions_.doubt_all_but(table.nodes);
  for (const TypeTable& rows : table.table.types) {
    Type* type = router_.find_type(rows.name);
    if (type == nullptr) {
      type = &router_.add_type(rows.name, rows.shard_count);
    } else if (type->shards.size() != rows.shard_count) {
      std::erase_if(fenced_, [type](const auto& fenced) { return fenced.first == type; });
      router_.count_anew(*type, rows.shard_count);
    }
    const auto count = static_cast<std::uint32_t>(type->shards.size());
    if (has_maps) learn_map(*type, rows);
    for (std::uint32_t i = 0; i < count && i < rows.entries.size(); ++i) {
      if (const auto& split = type->shards[i].split) split->on_root_owner(rows.entries[i].owner);
      learn(*type, i, rows.entries[i], table);
      settle_split(*type, i);
    }
  }
  router_.send_lobby();
}

void RouteKeeper::on_moved(const wire::Moved& moved) {
  Type* type = router_.find_type(moved.shard.type);
  if (type == nullptr || moved.shard.shard.value >= type->shards.size()) return;
  sessions_.open(moved.front);
  act(*type, moved.shard.shard.value,
      type->shards[moved.shard.shard.value].route.on_entry(moved.entry));
}

void RouteKeeper::on_way_open(NodeKey node) {
  for (Type& type : router_.types()) {
    for (std::uint32_t i = 0; i < type.shards.size(); ++i) {
      Shard& shard = type.shards[i];
      act(type, i, shard.route.on_way_open(node));
      settle_split(type, i);
      if (!shard.held.empty()) router_.release(type, i);
    }
  }
}

void RouteKeeper::on_way_ended(NodeKey node) {
  anew_ = anew_ || !sessions_.any_ready();
  router_.forget_home(node);
  for (Type& type : router_.types()) {
    for (std::uint32_t i = 0; i < type.shards.size(); ++i) {
      act(type, i, type.shards[i].route.on_way_lost(node));
      if (const auto& split = type.shards[i].split) split->on_way_lost(node);
      settle_split(type, i);
      if (!type.shards[i].held.empty()) router_.release(type, i);
    }
  }
}

}  // namespace shardbus::client
