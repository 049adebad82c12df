// The acknowledged close between nodes (CLOSE.md): this node's own, and those of its peers.
#pragma once

#include <map>

#include "core/delivery/close_handshake.hpp"
#include "runtime/close/close_0_3.hpp"

namespace shardbus::runtime {

// Guarantees that a leaving peer gets FIN only when nothing of this node passes through it, and
// that its link lasts until it has sent DONE or failed.
class PeerCloser {
 public:
  PeerCloser(DataContext& context, Links& links, Topology& topology)
      : context_(context), links_(links), topology_(topology), older_(context, links, topology) {}

  // --- from a peer ---
  void on_drain(NodeKey node) { peers_[node].theirs.on_drain(); }
  void on_fin(NodeKey node);
  void on_done(NodeKey node);
  void on_goodbye(NodeKey node) { older_.on_goodbye(node); }
  // It has left the member set gracefully.
  void on_removed(NodeKey node);
  // Whether a node that gets no more tables may still be forwarding messages.
  [[nodiscard]] bool any_removed() const;

  // --- this node's own close; call each in every step until it returns true ---
  // Sends DRAIN. True: no peer that can answer by now sends any more calls.
  bool drain(bool left);
  // Sends DONE. True: every peer has read all that this node sent, or its link has failed.
  bool finish();

  void tick();
  [[nodiscard]] Time next_deadline() const {
    return peers_.empty() && !older_.any() ? kNever : context_.now;
  }

 private:
  struct Peer {
    core::LeavingEnd ours;
    core::SendingEnd theirs;
    bool removed = false;
    std::map<wire::Kind, std::uint64_t> sent_in;  // the link's session that has carried each signal
  };

  void signal(NodeKey node, Peer& peer, wire::Kind kind);
  [[nodiscard]] bool has_feature(NodeKey node) const;

  DataContext& context_;
  Links& links_;
  Topology& topology_;
  TimedLinkClose older_;
  std::map<NodeKey, Peer> peers_;  // only those with a link, after each tick
};

}  // namespace shardbus::runtime
