#include "core/coordinator/former_owners.hpp"

#include <algorithm>

#include "base/model/features.hpp"

namespace shardbus::coordinator {

// Nobody hosts the type: what its owners cannot run is owned by nobody, after a while. A living
// owner that merely cannot be heard keeps its shards. They may come to a node again when that owner
// has let go.
void FormerOwners::drop_unhosted(Time now, const std::string& name, Type& type,
                                 const PlacementSnapshot& snapshot) {
  type.unhosted_since = std::min(type.unhosted_since, now);
  const bool all_heard = std::all_of(members_.peers().begin(), members_.peers().end(),
                                     [](const Peer& peer) { return peer.dead || peer.heard; });
  if (!all_heard) return;
  expect_workers(now, type);
  const bool any_works = std::ranges::any_of(members_.peers(), [](const Peer& peer) {
    return !peer.dead && peer.reachable && peer.stop.stage == StopStage::working;
  });
  for (std::uint32_t i = 0; i < type.shards.size(); ++i) {
    Shard& shard = type.shards[i];
    if (snapshot.fixed[i] || shard.entry.owner == kNoNode) continue;
    const Peer* owner = members_.find(shard.entry.owner);
    const bool joining = owner != nullptr && !owner->dead && owner->state == MemberState::joining;
    const StopStage stop = owner == nullptr || owner->dead ? StopStage::none : owner->stop.stage;
    // All its types stay, because a handler may call any of them.
    if (joining || stop == StopStage::working || (stop == StopStage::standby && any_works))
      continue;
    if (stop != StopStage::none && members_.peers().size() == 1) continue;  // it leaves with them
    const bool hosts = owner != nullptr && find_hosted(owner->hosts, name) != nullptr;
    Time end = type.unhosted_since +
               (hosts ? tenure_.config.unhosted_patience : patience_with(shard.entry.owner));
    if (owner != nullptr && !owner->dead && !owner->leaving) end = std::max(end, type.worker_due);
    if (now < end) {
      tenure_.wake_at(end);
      continue;
    }
    if (!has_consent({name, ShardId{i}}, shard.entry)) continue;
    tenure_.rare.hit(Mark::unhosted);
    wait_for_former(now, shard, shard.entry.owner);
    book_.set_entry(ShardName{name, ShardId{i}}, shard,
                    TableEntry{kNoNode, tenure_.next_generation()}, Cause::unhosted);
  }
}

// Without it, the owner is asked for a report. A leaving node declares its work in its digest.
bool FormerOwners::has_consent(const ShardName& name, const TableEntry& entry) {
  const Peer* const owner = members_.find(entry.owner);
  // An older member would not be ready while a type has owners for only some of its shards.
  const auto is_older = [](const Peer& peer) {
    return !peer.dead && std::ranges::count(peer.traits.features, kCloseFeature) == 0;
  };
  if (owner == nullptr || owner->dead || owner->leaving || members_.peers().size() == 1 ||
      std::ranges::any_of(members_.peers(), is_older))
    return true;
  const auto found = releasable_.find(name);
  if (found != releasable_.end() && found->second == entry.owner) return true;
  insert(former_, entry.owner);
  return false;
}

bool FormerOwners::holds_up(const ShardName& name, NodeKey owner, NodeKey leaver) {
  for (const NodeKey asker : {leaver, kNoNode}) {
    const auto found = unserved_.find({name, asker});
    if (found != unserved_.end() && found->second == owner) return true;
  }
  insert(former_, owner);
  return false;
}

// A leaving node sends its workers to the others when it has no more turns for them.
void FormerOwners::expect_workers(Time now, Type& type) const {
  const auto leaves = [](const Peer& peer) { return peer.leaving && !peer.dead; };
  const auto hands_off = [&](const Peer& peer) {
    return leaves(peer) && peer.state != MemberState::exiting;
  };
  if (std::ranges::any_of(members_.peers(), hands_off)) {
    type.worker_due = kNever;
  } else if (type.worker_due == kNever ||
             (type.unhosted_since == now && std::ranges::any_of(members_.peers(), leaves))) {
    type.worker_due = now + tenure_.config.handoff_timeout;
  }
}

// For how long an owner keeps shards that it does not host any more, and nobody else does: one that
// leaves has sent its workers away, so they are about to host the type elsewhere.
Duration FormerOwners::patience_with(NodeKey owner) const {
  const Peer* peer = members_.find(owner);
  const bool leaves = peer != nullptr && !peer->dead && peer->leaving;
  return leaves && members_.somebody_stays() ? tenure_.config.handoff_timeout
                                             : tenure_.config.unhosted_patience;
}

void FormerOwners::wait_for_former(Time now, Shard& shard, NodeKey owner) {
  if (!members_.alive(owner)) return;
  shard.former = owner;
  if (former_.empty()) ask_former_at_ = now + tenure_.config.resend / 10;  // the table goes first
  insert(former_, owner);
}

void FormerOwners::ask_former(Time now, std::vector<Output>& out) {
  releasable_.clear();
  unserved_.clear();
  std::erase_if(former_, [this](NodeKey key) { return !members_.alive(key); });
  if (former_.empty()) return;
  if (now >= ask_former_at_) {
    for (const NodeKey key : former_) {
      if (members_.usable(key))
        out.emplace_back(AskReport{key, ReportRequest{tenure_.term, tenure_.config.self}});
    }
    ask_former_at_ = now + tenure_.config.resend;
  }
  tenure_.wake_at(ask_former_at_);
}

// Its report may have left before the table reached it: then it is asked again.
void FormerOwners::note_former(const RegionReport& report) {
  tenure_.dirty = true;
  for (const UnservedShard& one : report.unserved) unserved_[one] = report.node;
  std::vector<Shard*> kept;
  for (const ReportedShard& line : report.shards) {
    Shard* shard = line.state == RegionState::owner ? book_.find_shard(line.shard) : nullptr;
    if (shard != nullptr && shard->former == report.node) kept.push_back(shard);
  }
  for (auto& [name, type] : book_.types()) {
    const bool consents =
        type.unhosted_since != kNever && std::ranges::count(report.keeps, name) == 0;
    for (std::uint32_t i = 0; i < type.shards.size(); ++i) {
      Shard& shard = type.shards[i];
      if (shard.former == report.node) shard.former = kNoNode;
      if (consents && shard.entry.owner == report.node)
        releasable_[{name, ShardId{i}}] = report.node;
    }
  }
  for (Shard* shard : kept) shard->former = report.node;
  tenure_.rare.hit_if(!kept.empty(), Mark::former_still_owns);
  if (kept.empty()) erase(former_, report.node);
}

}  // namespace shardbus::coordinator
