#include "runtime/routing/unowned_tells.hpp"

#include <algorithm>
#include <set>

namespace shardbus::runtime {
namespace {

constexpr std::string_view kLostOwner = "its shard lost its owner before it started";

}  // namespace

bool UnownedTells::is_routed_here(const Letter& tell) const {
  return tell.kept.sender() == context_.self().value || links_.size() == 0;
}

std::vector<std::string> UnownedTells::types_to_keep() {
  const auto needs_mailbox = [this](const Letter& one) {
    return one.is_durable_tell() && !is_routed_here(one);
  };
  std::set<std::string> names;
  for (const std::unique_ptr<Work>& work : entities_.table.works()) {
    if (work->cell == nullptr) continue;
    const TypeInfo& type = *work->shard->kind.info;
    if (!names.contains(type.name) && work->mailbox.find(needs_mailbox) != nullptr)
      names.insert(type.name);
  }
  for (Type& type : shards_.types()) {
    TypeInfo& info = *type.info;
    // The worker of a leaving peer may be about to come, and asks should wait for that.
    info.kept_for_tells = names.contains(type.name) && !info.hosted() && !info.announced &&
                          !entities_.watchdog.peer_leaves();
  }
  return {names.begin(), names.end()};
}

// With an older member, the coordinator would take the shard away again without asking.
bool UnownedTells::may_keep(const core::Region& region) const {
  const auto is_older = [this](NodeKey member) {
    const auto& features = links_.at(member).features();
    return features && !features->close;
  };
  return region.may_keep() && std::ranges::none_of(links_.members(), is_older);
}

void UnownedTells::keep(Type& type, ShardId id, core::Parked tell, core::Region::Outputs& out) {
  core::Region& region = type.shards[id.value].region;
  if (!region.keeps()) kept_until_[{type.name, id}] = context_.now + context_.config.held_wait;
  tell.room = std::make_shared<const ByteLease>(context_.parked_bytes, tell.envelope.size());
  region.keep(std::move(tell), out);
  ++kept_;
}

// A stopping node stores the letter itself, so that its exit code tells of it.
bool UnownedTells::store_at_stop(const Type& type, wire::Message tell) {
  tell.type = type.name;
  return !type.info->announced && held_.offer_to_keeper(tell);
}

void UnownedTells::rescue(EntityShard& shard, bool fenced, core::Region::Outputs& out) {
  Type& type = shards_.types()[shard.kind.info->index];
  Letters tells = entities_.moves.take_durable_tells(shard);
  // They stay together, because one client may have sent both kinds.
  const bool keeps =
      may_keep(type.shards[shard.id.value].region) &&
      tells.find([this](const Letter& one) { return !is_routed_here(one); }) != nullptr;
  // A client's next tells take this node's route, whose fence then waits behind these.
  core::Route& route = type.shards[shard.id.value].route;
  if (keeps && route.via() == context_.self()) route.sent();
  std::vector<std::string> own;
  while (!tells.empty()) {
    std::unique_ptr<Letter> tell = tells.pop();
    if (keeps && tell->message().method != InterruptedTells::kMethod) {
      keep(type, shard.id, tell->kept.parked(type.name), out);
    } else if (!fenced && is_routed_here(*tell)) {
      own.push_back(tell->kept.parked(type.name).envelope);
    } else if (fenced || !store_at_stop(type, tell->message())) {
      entities_.calls.interrupted().add(tell->copy(), kLostOwner);
    }
    entities_.table.recycle(std::move(tell));
  }
  held_.put_back(own);
}

bool UnownedTells::rescue(Type& type, ShardId id, const core::Parked& late,
                          core::Region::Outputs& out) {
  const wire::Message tell = wire::own_envelope(late.envelope).message;
  const bool is_notice = tell.method == InterruptedTells::kMethod;
  if (tell.kind != wire::Kind::tell || !context_.durable_types.contains(type.name) ||
      (tell.method.starts_with('$') && !is_notice))
    return false;
  const core::Region& region = type.shards[id.value].region;
  if (may_keep(region) &&
      !QueueSize{region.parked(), context_.parked_bytes}.reaches(context_.tell_limit())) {
    keep(type, id, late, out);
    return true;
  }
  if (store_at_stop(type, tell)) return true;
  // The notice of a dead letter gets none in turn, because a stale route would return it at once.
  if (is_notice) return false;
  entities_.calls.interrupted().add(
      owned_message({type.name, tell.id, tell.method, tell.payload, tell.headers}), kLostOwner);
  return true;
}

void UnownedTells::review(Type& type, ShardId id, core::Region::Outputs& out) {
  Shard& shard = type.shards[id.value];
  const TableEntry entry{shard.route.owner(), shard.route.generation()};
  shard.region.place_kept(links_.takes(entry.owner) ? entry : TableEntry{}, out);
  // A leaving node gets no shard back, so it waits for a worker as the senders do.
  const Duration longer =
      entities_.watchdog.leaving() ? context_.config.durable_tell_wait : Duration{};
  if (!may_keep(shard.region) || context_.now - longer >= kept_until_.at({type.name, id}))
    shard.region.give_up_kept(out);
}

}  // namespace shardbus::runtime
