#include "runtime/close/peer_closer.hpp"

namespace shardbus::runtime {

using core::CloseStep;

bool PeerCloser::has_feature(NodeKey node) const {
  const auto& features = links_.at(node).features();
  return peers_.contains(node) || (features && features->close);
}

// A session that breaks may lose it, so each new one carries it again.
void PeerCloser::signal(NodeKey node, Peer& peer, wire::Kind kind) {
  const std::uint64_t session = links_.at(node).session();
  if (session != 0 && std::exchange(peer.sent_in[kind], session) != session)
    links_.at(node).signal(kind);
}

// The peer may have taken this node's removal as DRAIN. It has fenced its routes by itself.
void PeerCloser::on_fin(NodeKey node) {
  core::LeavingEnd& end = peers_[node].ours;
  end.drain();
  if (end.on_fin()) end.confirm();
}

void PeerCloser::on_done(NodeKey node) {
  const auto peer = peers_.extract(node);
  if (!peer.empty() && peer.mapped().theirs.step() == CloseStep::fin) links_.closed().add(node);
  topology_.on_gone(node, "the owner's node left the cluster");
}

void PeerCloser::on_removed(NodeKey node) {
  if (!links_.knows(node)) return;
  // A control message that was sent after its DONE has opened the link again.
  if (links_.gone().contains(node)) return topology_.on_gone(node, {});
  if (!has_feature(node)) return older_.on_removed(node);
  on_drain(node);
  peers_[node].removed = true;
}

bool PeerCloser::any_removed() const {
  return older_.any() ||
         std::ranges::any_of(peers_, [](const auto& peer) { return peer.second.removed; });
}

bool PeerCloser::drain(bool left) {
  bool all = true;
  for (const NodeKey node : links_.members()) {
    if (!has_feature(node)) {
      all &= left ? older_.has_finished(node) : links_.is_ready(node);
      continue;
    }
    // It has acknowledged DONE, perhaps while it was still joining, so no FIN will follow.
    if (links_.at(node).parted()) continue;
    Peer& peer = peers_[node];
    peer.ours.drain();
    if (peer.ours.step() != CloseStep::drain) continue;
    signal(node, peer, wire::Kind::drain);
    all = false;
  }
  return all;
}

bool PeerCloser::finish() {
  bool all = true;
  for (const NodeInfo& node : links_.nodes()) {
    if (!has_feature(node.key)) {
      all &= older_.finish(node.key);
      continue;
    }
    if (links_.at(node.key).parted() || !links_.is_ready(node.key)) continue;
    Peer& peer = peers_[node.key];
    if (peer.ours.step() == CloseStep::fin_ack) peer.ours.finish();
    signal(node.key, peer, wire::Kind::done);
    all = false;
  }
  return all;
}

void PeerCloser::tick() {
  older_.tick();
  std::erase_if(peers_, [this](const auto& peer) { return !links_.knows(peer.first); });
  for (auto& [node, peer] : peers_) {
    if (peer.removed && !links_.is_ready(node)) {
      topology_.on_death(node);
      continue;
    }
    if (peer.theirs.step() == CloseStep::drain && topology_.bypass(node)) {
      peer.theirs.finish();
      links_.at(node).end_calls();
    }
    if (peer.theirs.step() == CloseStep::fin) signal(node, peer, wire::Kind::fin);
  }
}

}  // namespace shardbus::runtime
