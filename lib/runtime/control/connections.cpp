#include "runtime/control/connections.hpp"

#include <algorithm>

namespace shardbus::control {

Connections::Connections(const ControlContext& context, Outbox& outbox, const Directory& directory,
                         const Roster& roster, const Liveness& liveness)
    : context_(context),
      outbox_(outbox),
      directory_(directory),
      roster_(roster),
      liveness_(liveness) {}

void Connections::note_dead(NodeKey node) {
  const auto connection = connected_.find(node);
  if (connection == connected_.end()) {
    note_gone(node);
  } else {
    connection->second = true;
  }
}

// `wanted`: whom it needs besides the members.
void Connections::sync(KeySet wanted) {
  const MemberSet& set = roster_.set();
  for (const Member& member : set.members) insert(wanted, member.node.key);
  for (const NodeKey key : set.previous) insert(wanted, key);
  erase(wanted, context_.self);
  for (const NodeKey key : liveness_.dead()) erase(wanted, key);
  for (auto it = connected_.begin(); it != connected_.end();) {
    it->second = it->second || was_admitted(it->first);
    if (contains(wanted, it->first)) {
      ++it;
      continue;
    }
    const Parting how = parting(it->first, it->second);
    if (how != Parting::stranger) gone_.add(it->first);
    outbox_.add(DisconnectNode{it->first, how});
    it = connected_.erase(it);
  }
  for (const NodeKey key : wanted) {
    const NodeInfo* info = directory_.info_of(key);
    if (info == nullptr) continue;
    if (!connected_.try_emplace(key, was_admitted(key)).second) continue;
    outbox_.add(ConnectNode{*info});
  }
}

// Who joins in a version that does not count yet is no member: that version may be given up, and
// the next coordinator lets the same incarnation in.
bool Connections::was_admitted(NodeKey key) const {
  const MemberSet& set = roster_.set();
  if (contains(set.previous, key)) return true;  // of the list that counted last
  const Member* member = find_member(set, key);
  return member != nullptr && (set.counted || member->state != MemberState::joining);
}

// A member that is missing and did not leave was removed as dead, even if this node has no proof.
Parting Connections::parting(NodeKey key, bool member) const {
  if (contains(liveness_.dead(), key)) return Parting::dead;
  const std::vector<NodeKey>& left = roster_.set().left;
  if (std::find(left.begin(), left.end(), key) != left.end()) return Parting::left;
  return member ? Parting::dead : Parting::stranger;
}

// Who was never connected. A table or an answer may still name it, so the data plane has to know.
void Connections::note_gone(NodeKey key) {
  if (gone_.contains(key)) return;
  gone_.add(key);
  outbox_.add(DisconnectNode{key, Parting::dead});
}

}  // namespace shardbus::control
