#include "core/coordinator/repartitioner.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "base/model/features.hpp"

namespace shardbus::coordinator {
namespace {

using Phase = MapChange::Phase;
using Step = PartitionCommand::Step;

constexpr Duration kPollInterval = std::chrono::milliseconds(250);
// A fence waits behind all earlier messages, and a shard is split because it has many.
constexpr Duration kPreparePatience = std::chrono::seconds(30);
constexpr std::size_t kEndedMax = 16;

bool has_partitions_feature(const Peer& peer) {
  return std::ranges::count(peer.traits.features, kPartitionsFeature) > 0;
}

}  // namespace

std::string why_no_maps(const std::vector<Peer>& peers) {
  for (const Peer& peer : peers) {
    if (peer.dead || has_partitions_feature(peer)) continue;
    return "node '" + peer.name +
           (peer.heard ? "' cannot split shards; upgrade it" : "' has not been heard yet");
  }
  return {};
}

void Repartitioner::adopt(const PartitionMap& map, const std::vector<ShardId>& unsettled) {
  if (map < type_.map || map.version == 0) return;
  type_.map = map;
  type_.unsettled = unsettled;
  orderly_ = false;
  adoption_ = {};
}

void Repartitioner::learn(const PartitionMap& map) {
  if (map <= type_.map) return;
  const bool expected = change_ && change_->phase == Phase::changing && map == next_;
  if (change_ && !expected) end(Phase::failed, "a newer map was found; try again");
  orderly_ = expected;
  set_map(map);
}

void Repartitioner::set_map(PartitionMap map) {
  std::vector<ShardId>& unsettled = type_.unsettled;
  for (const ShardId shard : changed_shards(type_.map, map)) {
    if (std::ranges::count(unsettled, shard) == 0) unsettled.push_back(shard);
  }
  type_.map = std::move(map);
  stored_.reset();
  adoption_ = {};
  if (change_) change_->phase = Phase::publishing;
}

void Repartitioner::begin(MapChange& change, std::vector<Cut> cuts) {
  change.version = next_version();
  change.phase = Phase::gathering;
  change_ = change;
  start({change.version, std::move(cuts)});
}

void Repartitioner::start(PartitionMap next) {
  next_ = std::move(next);
  tried_version_ = std::max(tried_version_, next_.version);
  shared_ = {};
  moved_ = false;
  step_ = {};
}

void Repartitioner::on_answer(const PartitionAnswer& answer) {
  if (!answer.ticket.known()) return on_stored(answer.type.map);
  if (answer.ticket == adoption_.ticket) {
    insert(adoption_.confirmed, answer.node);
    // A node never goes back to an older map, and may come from the other side of a split brain.
    return learn(answer.type.map);
  }
  if (!change_ || answer.ticket != step_.ticket || change_->phase == Phase::publishing) return;
  if (!answer.refusal.empty()) {
    newest_stored_ = {};  // a failover may have lost it
    return end(Phase::failed, answer.refusal);
  }
  insert(step_.confirmed, answer.node);
  if (change_->phase == Phase::changing) learn(next_);
}

// The store grants no lease under an older map, and the node that was refused keeps asking.
// Each family has its own stored map, and the completions of two would call each other off.
void Repartitioner::on_stored(const PartitionMap& reported) {
  if (reported <= type_.map) return;
  newest_stored_ = std::max(newest_stored_, reported);
  const PartitionMap& map = newest_stored_;
  if (change_ && map == next_) {  // it may tell of the change before the owner does
    if (change_->phase == Phase::changing) learn(map);
    return;
  }
  const std::vector<ShardId> changed = changed_leases(type_.map, map);
  const auto stays = [&](ShardId id) { return uses(id) && has_shard(map, type_.shard_count, id); };
  if (changed.size() != 2 || std::ranges::count_if(changed, stays) != 1) return learn(map);
  if (change_ && change_->phase < Phase::changing)
    end(Phase::failed, "an earlier change has to be finished first; try again");
  if (idle()) stored_ = map;
}

// Going through the steps again, rather than just adopting the map, keeps the queued messages.
void Repartitioner::finish_stored(const Round& round, const PartitionMap& map) {
  constexpr Duration kPause = std::chrono::seconds(1);
  if (!idle() || map <= type_.map || round.now < finish_at_) return;
  const std::vector<ShardId> changed = changed_shards(type_.map, map);
  const bool adds = map.cuts.size() > type_.map.cuts.size();
  const PartitionMap& larger = adds ? map : type_.map;
  const PartitionMap& smaller = adds ? type_.map : map;
  const bool first_stays = has_shard(smaller, type_.shard_count, changed.front());
  const ShardId stays = first_stays ? changed.front() : changed.back();
  const Cut& cut = *find_cut(larger, first_stays ? changed.back() : changed.front());
  const std::array kinds{OrderKind::merge, OrderKind::release, OrderKind::split,
                         OrderKind::isolate};
  const ShardId from = adds ? stays : cut.shard;
  change_ = MapChange{.ticket = round.shards.fresh_generation(),
                      .kind = kinds.at((adds ? 2 : 0) + (cut.key.empty() ? 0 : 1)),
                      .type = type_.type,
                      .from = from,
                      .to = adds ? cut.shard : stays,
                      .key = cut.key,
                      .node = round.shards.entry(stays).owner,
                      .source = round.shards.entry(from).owner,
                      .version = map.version,
                      .phase = Phase::gathering,
                      .started = round.now};
  if (!objection(round).empty()) return change_.reset();
  finish_at_ = round.now + kPause;
  start(map);
}

Time Repartitioner::step(const Round& round) {
  deadline_ = kNever;
  if (const auto stored = std::exchange(stored_, std::nullopt)) finish_stored(round, *stored);
  if (change_) {
    if (std::string why = objection(round); !why.empty()) end(Phase::failed, std::move(why));
  }
  const auto in = [this](Phase phase) { return change_ && change_->phase == phase; };
  const auto command = [this](Step step, const PartitionMap& map) {
    return PartitionCommand{step,
                            {},
                            {type_.type, type_.shard_count, map},
                            {change_->from, change_->to},
                            shared_,
                            change_->automatic};
  };
  if (in(Phase::gathering)) gather(round);
  if (in(Phase::preparing) && poll(round, step_, command(Step::prepare, type_.map))) {
    change_->phase = Phase::changing;
    step_ = {};
  }
  if (in(Phase::changing)) poll(round, step_, command(Step::change, next_), change_->node);
  if (type_.map.version > 0) settle(round);
  for (Note& note : std::exchange(notes_, {})) round.out.emplace_back(std::move(note));
  return deadline_;
}

// Once its owner has the command, only that node can tell whether the map has changed.
std::string Repartitioner::objection(const Round& round) const {
  if (change_->phase == Phase::publishing) return {};
  const auto owner = std::ranges::find(round.peers, change_->node, &Peer::key);
  if (owner == round.peers.end() || owner->dead) return "the shard's owner is gone; try again";
  if (change_->phase == Phase::changing) return {};
  std::string late;
  for (const Peer& peer : round.peers) {
    const std::string node = "node '" + peer.name + "' ";
    const bool owns =
        peer.key == change_->node || peer.key == round.shards.entry(change_->from).owner;
    if (owns && (peer.leaving || peer.dead)) return node + "is leaving; try again";
    // The change would keep a shard where nothing runs, and the other's handlers may wait for it.
    if (owns && change_->phase == Phase::gathering && peer.heard &&
        find_hosted(peer.hosts, type_.type) == nullptr)
      return node + "no longer hosts " + type_.type + "; try again";
    if (peer.dead) continue;
    if (peer.heard && !has_partitions_feature(peer))
      return node + "cannot split shards; upgrade it";
    if (!peer.reachable) return node + "is unreachable; try again when it is back or removed";
    if (!contains(step_.confirmed, peer.key)) late = node;
  }
  if (round.now < change_->started + kPreparePatience) return {};
  return (change_->phase == Phase::preparing ? late + "still has earlier messages under way"
                                             : "the shards are still moving") +
         " after 30 s; try again under less load";
}

void Repartitioner::gather(const Round& round) {
  ShardControl& shards = round.shards;
  const MapChange& change = *change_;
  deadline_ = std::min(deadline_, change.started + kPreparePatience);
  if (shards.busy(change.from) || shards.busy(change.to)) return;
  const TableEntry from = shards.entry(change.from);
  const TableEntry to = shards.entry(change.to);
  const char* const moved_meanwhile = "a shard changed its owner meanwhile; try again";
  if (shared_.generation.known()) {
    if (from != shared_ || to != shared_) return end(Phase::failed, moved_meanwhile);
    change_->phase = Phase::preparing;
    return;
  }
  const bool to_is_ready = to.owner == change.node || (to.owner == kNoNode && !uses(change.to));
  if (!to_is_ready || from.owner == kNoNode) return end(Phase::failed, moved_meanwhile);
  if (from.owner != change.node) {
    if (!uses(change.to)) return end(Phase::failed, moved_meanwhile);
    if (std::exchange(moved_, true)) {
      return end(Phase::failed, "shard " + type_.type + ":" + std::to_string(change.from.value) +
                                    " could not be moved; `shardbusctl move` on it shows why");
    }
    return shards.hand_off(change, cause());
  }
  // An owner refuses a sender's older stamp, so ids of both shards must carry the same one.
  shared_ = {change.node, shards.fresh_generation()};
  shards.rehome(change.from, shared_, cause(), change.actor);
  shards.rehome(change.to, shared_, cause(), change.actor);
}

// True: all have confirmed.
bool Repartitioner::poll(const Round& round, Poll& poll, PartitionCommand command, NodeKey only) {
  if (round.now >= poll.repeat_at) {
    poll.asked.clear();
    poll.repeat_at = round.now + kPollInterval;
  }
  bool complete = true;
  for (const Peer& peer : round.peers) {
    if (peer.dead || contains(poll.confirmed, peer.key)) continue;
    if (only != kNoNode && peer.key != only) continue;
    complete = false;
    if (!poll.ticket.known()) poll.ticket = round.shards.fresh_generation();
    command.ticket = poll.ticket;
    if (peer.reachable && insert(poll.asked, peer.key))
      round.out.emplace_back(Command{peer.key, command});
  }
  if (!complete) deadline_ = std::min(deadline_, poll.repeat_at);
  return complete;
}

// Also asks members that join later, and all of them in a new term.
void Repartitioner::settle(const Round& round) {
  const auto lacks = [this](const Peer& peer) { return !peer.dead && !has_map(peer.key); };
  if (std::ranges::any_of(round.peers, lacks)) {
    poll(round, adoption_,
         {Step::adopt, {}, {type_.type, type_.shard_count, type_.map}, type_.unsettled, {}});
    return;
  }
  for (const ShardId shard : std::exchange(type_.unsettled, {})) {
    const NodeKey owner = round.shards.entry(shard).owner;
    const auto peer = std::ranges::find(round.peers, owner, &Peer::key);
    if (orderly_ || !uses(shard) || round.shards.busy(shard)) continue;
    // It may have seen the higher stamp of another shard, and would refuse its own for ever.
    if (peer != round.peers.end() && !peer->dead)
      round.shards.rehome(shard, {owner, round.shards.fresh_generation()}, Cause::reported, {});
  }
  if (change_ && change_->phase == Phase::publishing) end(Phase::done);
}

void Repartitioner::end(Phase phase, std::string failure) {
  MapChange change = *std::exchange(change_, std::nullopt);
  change.phase = phase;
  change.failure = std::move(failure);
  const std::string text = type_.type + ":" + std::to_string(change.from.value) + " to " +
                           std::to_string(change.to.value) + ", map " +
                           std::to_string(change.version);
  notes_.push_back(phase == Phase::done ? Note{"partition.changed", text}
                                        : Note{"partition.failed", text + ": " + change.failure});
  if (ended_.size() == kEndedMax) ended_.pop_front();
  ended_.push_back(std::move(change));
}

bool Repartitioner::ties(ShardId shard) const {
  if (change_ && (shard == change_->from || shard == change_->to)) return true;
  return std::ranges::count(type_.unsettled, shard) > 0;
}

Cause Repartitioner::cause() const {
  const bool adds = change_->kind == OrderKind::split || change_->kind == OrderKind::isolate;
  return adds ? Cause::split : Cause::merged;
}

std::vector<MapChange> Repartitioner::changes() const {
  std::vector<MapChange> all(ended_.begin(), ended_.end());
  if (change_) all.push_back(*change_);
  return all;
}

}  // namespace shardbus::coordinator
