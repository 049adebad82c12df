#include "core/coordinator/members.hpp"

#include <algorithm>

namespace shardbus::coordinator {

void Members::expect_reports() {
  missing_.clear();
  for (const Peer& peer : peers()) insert(missing_, peer.key);
}

void Members::excuse_dead() {
  std::erase_if(missing_, [this](NodeKey key) { return !alive(key); });
}

const Peer* Members::find(NodeKey key) const {
  for (const Peer& peer : peers()) {
    if (peer.key == key) return &peer;
  }
  return nullptr;
}

const Peer* Members::find_named(const std::string& name) const {
  const Peer* found = nullptr;
  for (const Peer& peer : peers()) {
    if (peer.name == name && !peer.dead) found = &peer;
  }
  return found;
}

bool Members::alive(NodeKey key) const {
  const Peer* peer = find(key);
  return peer != nullptr && !peer->dead;
}

// Alive and heard.
bool Members::usable(NodeKey key) const {
  const Peer* peer = find(key);
  return peer != nullptr && !peer->dead && peer->reachable;
}

// Alive, but it has not said what it owns.
bool Members::unheard(NodeKey key) const {
  return alive(key) && contains(missing_, key);
}

bool Members::somebody_is_missing() const {
  return !missing_.empty();
}

// Whether anybody is left who could host what a leaving node gives up.
bool Members::somebody_stays() const {
  return std::any_of(peers().begin(), peers().end(), [](const Peer& peer) {
    const bool stays = peer.state == MemberState::up || peer.state == MemberState::joining;
    return stays && !peer.dead && !peer.leaving;
  });
}

bool Members::is_durable(const std::string& type) const {
  for (const Peer& peer : peers()) {
    const HostedType* hosted = find_hosted(peer.hosts, type);
    if (hosted != nullptr) return hosted->placement.persistence != Persistence::none;
  }
  return false;
}

}  // namespace shardbus::coordinator
