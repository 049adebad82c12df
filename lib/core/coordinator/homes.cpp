#include "core/coordinator/homes.hpp"

#include <algorithm>

namespace shardbus::coordinator {

namespace {

bool can_host(const Peer& peer, const std::string& type, std::size_t count) {
  const HostedType* hosted = find_hosted(peer.hosts, type);
  return hosted != nullptr && hosted->shard_count == count &&
         has_role(peer.traits, hosted->placement.role);
}

}  // namespace

bool Homes::cordoned(const Peer& peer) const {
  return std::ranges::binary_search(book_.table().orders.cordoned, peer.name) || draining(peer);
}

bool Homes::draining(const Peer& peer) const {
  return std::ranges::binary_search(book_.table().orders.draining, peer.name);
}

bool Homes::may_own(const Peer& peer, const std::string& type, std::size_t count) const {
  if (peer.state != MemberState::up || peer.dead || !peer.reachable || peer.leaving) return false;
  return can_host(peer, type, count);
}

// A leaver without shards may be about to be declared drained. One whose worker was sent away
// announces the type no longer, so only a shard of that type shows that its settings fit.
bool Homes::has_last_worker(const Peer& peer, const std::string& name, const Type& type,
                            const Loads& totals) const {
  if (type.strict) return false;  // a node that announces no strict type loses its lease
  if (std::ranges::count(peer.stop.served, name) == 0 || !members_.usable(peer.key)) return false;
  const auto owns = [&peer](const Shard& shard) { return shard.entry.owner == peer.key; };
  const auto total = totals.find(peer.key);
  const bool has_shards = total != totals.end() && total->second > 0;
  return (has_shards && can_host(peer, name, type.count())) ||
         std::ranges::any_of(type.shards, owns);
}

// Where shards of a type may go. A cordoned node is better than none, and so is one that is
// drained.
std::vector<const Peer*> Homes::homes_for(const std::string& type, std::size_t count) const {
  std::vector<const Peer*> open, kept, all;
  for (const Peer& peer : members_.peers()) {
    if (!may_own(peer, type, count)) continue;
    all.push_back(&peer);
    if (!draining(peer)) kept.push_back(&peer);
    if (!cordoned(peer)) open.push_back(&peer);
  }
  if (!open.empty()) return open;
  return kept.empty() ? all : kept;
}

NodeKey Homes::pin_of(const ShardName& shard) const {
  const std::vector<Pin>& pins = book_.table().orders.pins;
  const auto pin = std::lower_bound(pins.begin(), pins.end(), shard,
                                    [](const Pin& a, const ShardName& b) { return a.shard < b; });
  if (pin == pins.end() || pin->shard != shard) return kNoNode;
  const Peer* peer = members_.find_named(pin->node);
  return peer == nullptr ? kNoNode : peer->key;
}

// Of a strict type a member that has not reported may own any shard, whatever the table says. What
// nobody that was heard hosts may be strict; what was strict once stays so, whoever is left.
bool Homes::may_rehome(const std::string& name, NodeKey from) const {
  if (contains(members_.view().unproven_dead, from)) return false;
  const auto type = book_.types().find(name);
  const bool known =
      std::any_of(members_.peers().begin(), members_.peers().end(),
                  [&](const Peer& peer) { return find_hosted(peer.hosts, name) != nullptr; });
  const bool strict = type != book_.types().end() && type->second.strict;
  return (known && !strict) || (members_.view().strict_homes && members_.missing().empty());
}

// Whether nothing is to be done with a shard now. `owner`: the one it has, or gets.
bool Homes::fixed(const ShardName& name, const Shard& shard, const Peer* owner) const {
  const bool busy = shard.op.kind != OpKind::none || shard.held || shard.wanted;
  if (busy || members_.alive(shard.former) || book_.types().at(name.type).reserves(name.shard))
    return true;
  if (!members_.view().first_homes && !shard.entry.generation.known()) return true;
  if (owner == nullptr || owner->dead) return !may_rehome(name.type, shard.entry.owner);
  if (!owner->reachable || !owner->heard) return true;
  // What a cordoned node has, it keeps.
  const std::size_t count = book_.types().at(name.type).count();
  const Peer* pin = members_.find(pin_of(name));
  const bool wanted =
      pin != nullptr && pin != owner && !cordoned(*pin) && may_own(*pin, name.type, count);
  return cordoned(*owner) && !draining(*owner) && !wanted && may_own(*owner, name.type, count);
}

// Levelling waits until the view is settled, and until an upgrade is over; giving homes never
// waits.
std::string Homes::why_frozen() const {
  if (book_.table().orders.suspended) return kSuspended;
  for (const Peer& peer : members_.peers()) {
    if (peer.dead) return "'" + peer.name + "' is dead and not removed yet";
    if (!peer.reachable) return "'" + peer.name + "' is unreachable";
    if (peer.state == MemberState::joining) return "'" + peer.name + "' is joining";
    // What moves to a node that is to be restarted next would move twice.
    if (peer.traits.version != members_.peers().front().traits.version) {
      return "'" + peer.name + "' runs another version than '" + members_.peers().front().name +
             "'";
    }
  }
  return {};
}

}  // namespace shardbus::coordinator
