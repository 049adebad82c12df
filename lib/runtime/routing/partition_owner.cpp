#include "runtime/routing/partition_owner.hpp"

#include <algorithm>

#include "base/raised.hpp"
#include "runtime/entity/family_map.hpp"
#include "shardbus/store.hpp"
#include "wire/lifecycle_codec.hpp"
#include "wire/partition_codec.hpp"

namespace shardbus::runtime {
namespace {

constexpr Duration kWriteRetry = milliseconds(100);
// A new coordinator places no shard until it has every report.
constexpr Duration kReportDelayMax = std::chrono::seconds(1);
constexpr const char* kShardsChanged = "the owner's shards have changed meanwhile; try again";
constexpr const char* kNewerMap = "the store has a newer map; try again";

}  // namespace

void PartitionOwner::on_command(Type& type, const PartitionCommand& command,
                                std::string objection) {
  const auto& [last, refusal] = ended_[type.index];
  if (command.ticket == last) return routes_.answer(type, last, refusal);
  if (command.ticket < last || changes_.contains(type.index)) return;
  Change& change = changes_[type.index] = {command};
  if (!objection.empty()) return refuse(type, std::move(objection));
  if (!fits(type, command)) return refuse(type, kShardsChanged);
  // A family serves nothing until its stored change is completed, so that needs no other database.
  const EntityKind& kind = regions_.entities_of(type, command.shards.front()).kind;
  if (kind.durable == nullptr || kind.stored_map == command.type.map)
    return stop_shards(type, change);
  context_.config.store.custom->newest_partition(
      type.name, type.info->layout(),
      completions_->into_pass([this, index = type.index,
                               ticket = command.ticket](const Result<store::Partition>& newest) {
        on_checked(index, ticket, newest);
      }));
}

bool PartitionOwner::fits(const Type& type, const PartitionCommand& command) {
  const auto ready = [&](ShardId id) {
    if (id.value >= type.slots()) return false;
    const core::Region& region = type.shards[id.value].region;
    return region.serves() && region.generation() == command.entry.generation;
  };
  std::vector<ShardId> both = command.shards;
  std::ranges::sort(both);
  return type.info->map() < command.type.map && std::ranges::all_of(both, ready) &&
         changed_shards(type.info->map(), command.type.map) == both;
}

// An owner that was cut off may have left a map in another family. That family's lease is refused
// until the change is completed, but a map with a higher version would hide it.
void PartitionOwner::on_checked(std::uint32_t index, Generation ticket,
                                const Result<store::Partition>& newest) {
  const auto found = changes_.find(index);
  if (found == changes_.end() || found->second.command.ticket != ticket) return;
  Change& change = found->second;
  Type& type = shards_.types()[index];
  if (!newest) return refuse(type, "the store may have a newer map: " + newest.error().message());
  if (newest->version > type.info->map().version &&
      newest->map != wire::encode_stored_map(change.command.type)) {
    return refuse(type, kNewerMap);
  }
  if (!fits(type, change.command)) return refuse(type, kShardsChanged);
  stop_shards(type, change);
}

void PartitionOwner::stop_shards(Type& type, Change& change) {
  change.phase = Change::Phase::stopping;
  type.info->splitting = true;
  for (const ShardId id : change.command.shards) {
    type.shards[id.value].repartitions = true;
    change.shards.push_back(&regions_.entities_of(type, id));
  }
  for (EntityShard* const shard : change.shards) {
    shard->patience.applies = change.command.patient;
    if (std::string why = entities_.deadlines.why_put_off(*shard); !why.empty())
      return refuse(type, std::move(why));
  }
  // Stopping runs application code, which must find both shards closed.
  const Raised queue_only(context_.in_user_code);
  for (EntityShard* const shard : change.shards) {
    entities_.moves.drain(*shard, EntityShard::Mode::moving);
    shard->progress.optional = true;
  }
}

void PartitionOwner::step() {
  const Raised queue_only(context_.in_user_code);
  completions_->run();
  for (auto next = changes_.begin(); next != changes_.end();) {
    auto& [index, change] = *next++;
    advance(shards_.types()[index], change);
  }
}

void PartitionOwner::advance(Type& type, Change& change) {
  if (std::string why = objection(type, change); !why.empty()) return refuse(type, std::move(why));
  if (change.phase == Change::Phase::checking) return;
  if (change.phase == Change::Phase::stopping) {
    const auto stopped = [](const EntityShard* shard) { return ShardMoves::has_stopped(*shard); };
    if (!std::ranges::all_of(change.shards, stopped)) return;
    if (std::string why = unsaved(change); !why.empty()) return refuse(type, std::move(why));
    for (EntityShard* const shard : change.shards) shard->sealed = true;
    change.phase = Change::Phase::releasing;
    change.since = context_.now;
  }
  if (change.phase == Change::Phase::releasing) {
    bool released = true;
    for (EntityShard* const shard : change.shards)
      released = entities_.moves.leave_stores(*shard) && released;
    if (!released) return;
    change.phase = Change::Phase::storing;
    change.since = context_.now;
    change.stored = context_.config.store.custom == nullptr;
  }
  if (change.stored) return commit(type);
  if (change.write_at <= context_.now) write(type, change);
}

// Why the change cannot go on; empty if it can.
std::string PartitionOwner::objection(const Type& type, const Change& change) const {
  if (!change.failure.empty()) return change.failure;
  for (const EntityShard* const shard : change.shards) {
    if (!type.shards[shard->id.value].region.serves() || shard->mode != EntityShard::Mode::moving)
      return "the owner has lost the shard; try again";
    if (!shard->progress.put_off.empty()) return shard->progress.put_off;
    if (shard->untracked)
      return "a worker of " + type.name + " lacks the lifecycle feature; upgrade it";
  }
  if (change.stored) return {};
  if (entities_.deadlines.forced()) return "the owner is leaving; try again";
  if (change.phase == Change::Phase::storing) return {};
  if (shards_.highest_term() > change.command.ticket.term)
    return "the coordinator has changed; try again";
  const bool late = change.phase == Change::Phase::releasing &&
                    context_.now - change.since > context_.config.handoff_timeout;
  return late ? "the store has not taken the shard's last writes; try again when it is back" : "";
}

std::string PartitionOwner::unsaved(const Change& change) {
  constexpr std::size_t kErrorBytesMax = 500;  // leaves room for the remedy
  for (const EntityShard* const shard : change.shards) {
    for (const Cell::Owner& cell : shard->cells) {
      if (cell->work == nullptr) continue;
      const EntityState& state = cell->work->state;
      if (state.saved() || !state.dormant() || !state.fault()) continue;
      return entity_name(*shard, *cell) +
             " could not be saved: " + state.fault()->substr(0, kErrorBytesMax) +
             "; fix that, or passivate it to discard its state";
    }
  }
  return {};
}

void PartitionOwner::write(const Type& type, Change& change) {
  const TypeInfo& info = *type.info;
  const ShardId from = change.command.shards.front();
  store::Partition next{type.name, info.layout(), info.root_of(from).value,
                        change.command.type.map.version,
                        wire::encode_stored_map(change.command.type)};
  change.write_at = kNever;
  const auto done = [this, index = type.index,
                     ticket = change.command.ticket](const Result<store::Outcome>& result) {
    on_written(index, ticket, result);
  };
  if (change.shards.front()->kind.durable == nullptr)
    return context_.config.store.custom->repartition(std::move(next), {},
                                                     completions_->into_pass(done));
  replace_family_map(context_, *completions_,
                     {std::move(next), info.map(), {info.store_number(from)}}, done);
}

void PartitionOwner::on_written(std::uint32_t type, Generation ticket,
                                const Result<store::Outcome>& result) {
  const auto found = changes_.find(type);
  if (found == changes_.end() || found->second.command.ticket != ticket) return;
  Change& change = found->second;
  if (result) {
    change.stored = *result == store::Outcome::committed;
    if (*result == store::Outcome::stale) change.failure = "the shard is still leased; try again";
    if (*result == store::Outcome::conflict) change.failure = kNewerMap;
    return;
  }
  const Errc code = result.error().code();
  const bool durable = change.shards.front()->kind.durable != nullptr;
  change.stored = code == Errc::invalid_argument && !durable;  // a custom store that keeps no maps
  change.uncertain = change.uncertain || code == Errc::unknown_outcome;
  // Durable entities need the store anyway, and could not go on under the old map if it has the
  // new.
  if (durable && change.uncertain) {
    change.write_at = context_.now + kWriteRetry;
  } else if (!change.stored) {
    change.failure = "the store has not taken the map: " + result.error().message();
  }
}

PartitionOwner::Change PartitionOwner::take(Type& type) {
  Change change = std::move(changes_.extract(type.index).mapped());
  type.info->splitting = false;
  for (EntityShard* const shard : change.shards) {
    type.shards[shard->id.value].repartitions = false;
    shard->progress.optional = false;
    if (!shard->draining()) shard->patience.applies = false;
  }
  return change;
}

void PartitionOwner::commit(Type& type) {
  const Raised queue_only(context_.in_user_code);
  const Change change = take(type);
  std::vector<StoppedShard> stopped = entities_.moves.take_together(change.shards);
  const std::vector<ShardId> changed = routes_.install(type, change.command.type.map);
  for (StoppedShard& shard : stopped) restore(type, std::move(shard));
  routes_.release(type, changed);
  regions_.claim_stored_shards();
  ended_[type.index] = {change.command.ticket, {}};
  routes_.answer(type, change.command.ticket);
}

void PartitionOwner::restore(Type& type, StoppedShard stopped) {
  const auto home = [&](std::string_view id) -> EntityShard& {
    return regions_.entities_of(type, type.info->shard_of(id));
  };
  for (core::SavedEntity& saved : stopped.states) {
    if (!saved.records) {
      EntityShard& shard = home(saved.id);
      entities_.moves.restore(shard, std::move(saved));
      continue;
    }
    ShardRecords records;
    (void)wire::decode_records(saved.state, records);  // this node has just written them
    std::map<std::uint32_t, std::pair<EntityShard*, ShardRecords>> parts;
    const auto part = [&](std::string_view id) -> ShardRecords& {
      EntityShard& shard = home(id);
      return parts.try_emplace(shard.id.value, &shard, ShardRecords{}).first->second.second;
    };
    for (SavedTimer& one : records.timers) part(one.entity).timers.push_back(std::move(one));
    for (SavedOperation& one : records.operations)
      part(one.entity).operations.push_back(std::move(one));
    for (auto& [id, one] : parts) entities_.moves.restore(*one.first, std::move(one.second));
  }
  for (const core::Parked& message : stopped.unstarted)
    entities_.admission.deliver_moved(home(wire::own_envelope(message.envelope).message.id),
                                      message);
}

void PartitionOwner::refuse(Type& type, std::string why) {
  const Raised queue_only(context_.in_user_code);
  const Change change = take(type);
  if (change.uncertain || (change.write_at == kNever && change.failure.empty())) {
    why +=
        "; the store may have the map, and a durable type then completes the change by itself: "
        "see `shardbusctl partitions`";
  }
  for (EntityShard* const shard : change.shards) {
    // If a handoff has begun meanwhile, it takes over the drain.
    if (shard->mode == EntityShard::Mode::moving && !type.shards[shard->id.value].region.stopping())
      entities_.moves.call_off(*shard);
  }
  ended_[type.index] = {change.command.ticket, why};
  routes_.answer(type, change.command.ticket, std::move(why));
}

void PartitionOwner::adopt(Type& type, const PartitionMap& map) {
  if (map <= type.info->map()) return;
  if (const auto found = changes_.find(type.index); found != changes_.end()) {
    Change& change = found->second;
    // Another node has seen it in the store before the store's answer came here.
    change.stored = change.phase == Change::Phase::storing && change.command.type.map == map;
    if (change.stored && objection(type, change).empty()) return commit(type);
    refuse(type, "a newer map was found; try again");
  }
  // This owner has not made the change: the cluster started without its stored map, or was split.
  const std::vector<ShardId> changed = changed_shards(type.info->map(), map);
  for (const ShardId id : changed_leases(type.info->map(), map)) {
    if (id.value >= type.slots() || type.shards[id.value].entities == nullptr) continue;
    const core::Region& region = type.shards[id.value].region;
    EntityShard& shard = *type.shards[id.value].entities;
    const bool durable = shard.kind.durable != nullptr;
    if (!durable && std::ranges::count(changed, id) == 0) continue;
    if (shard.backend == nullptr) {
      if (durable) entities_.moves.leave_stores(shard);
      continue;
    }
    const bool serves = region.owns() && !region.stopping();
    // A drain may be called off, and the shard would then serve under the lease of the old map.
    if (!serves && !(durable && shard.draining())) continue;
    context_.listener->log(LogLevel::warn, "partition.adopted",
                           "type=" + type.name + " shard=" + std::to_string(id.value) +
                               " map=" + std::to_string(map.version));
    serves ? entities_.moves.drop(shard, true)
           : entities_.moves.discard_contents(shard, "its ids have changed");
  }
  routes_.release(type, routes_.install(type, map));
  regions_.claim_stored_shards();
}

bool PartitionOwner::settle_for(Term term) {
  bool settled = true;
  for (auto next = changes_.begin(); next != changes_.end();) {
    auto& [index, change] = *next++;
    if (change.command.ticket.term >= term) continue;
    change.report_wanted = std::min(change.report_wanted, context_.now);
    if (change.phase == Change::Phase::storing &&
        context_.now < change.report_wanted + kReportDelayMax) {
      settled = false;
    } else {
      refuse(shards_.types()[index], "the coordinator has changed; try again");
    }
  }
  return settled;
}

void PartitionOwner::abandon() {
  completions_->close();
  while (!changes_.empty()) take(shards_.types()[changes_.begin()->first]);
}

}  // namespace shardbus::runtime
