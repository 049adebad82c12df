// Decides whether a new member uses the cluster's own database server, or a copy of it.
#pragma once

#include <algorithm>

#include "base/model/server_mark.hpp"

namespace shardbus::placement {

// A node passes, for good, once it names the same run of the same server as a member that has
// passed. If none has, the oldest candidate sets the standard. A node that has failed never sets
// it, so a copy cannot take over while the members restart. It still passes if they name its run
// later, as they do when they had only not noticed a restart or failover.
class ServerProof {
 public:
  using Proof = ServerMark::Proof;
  // Another member with the same database.
  struct Peer {
    ServerMark mark;
    bool older = false;
  };

  // `peers`: oldest first.
  void step(const ServerMark& own, const std::vector<Peer>& peers) {
    if (proof_ == Proof::passed) return;
    const std::vector<ServerMark> standard = standard_of(peers);
    // A member that has voted for a successor may have left its server already.
    const bool is_voting = std::ranges::any_of(standard, [&own](const ServerMark& one) {
      return one.successor != 0 && one.successor != own.system;
    });
    if (standard.empty()
            ? proof_ == Proof::pending
            : !is_voting && std::ranges::count(standard, own.run, &ServerMark::run) > 0)
      return pass();
    others_cut_off_ = is_voting || std::ranges::none_of(standard, &ServerMark::reached);
    if (own.reached && !others_cut_off_) proof_ = Proof::failed;
  }
  void pass() { proof_ = Proof::passed; }
  [[nodiscard]] Proof proof() const { return proof_; }
  // Whether it waits for members that have lost their server, which can take any time.
  [[nodiscard]] bool is_stalled() const { return proof_ == Proof::pending && others_cut_off_; }

 private:
  static std::vector<ServerMark> standard_of(const std::vector<Peer>& peers) {
    std::vector<ServerMark> marks;
    for (const Peer& peer : peers) {
      if (peer.mark.proof == Proof::passed) marks.push_back(peer.mark);
    }
    for (const Peer& peer : peers) {
      if (marks.empty() && peer.older && peer.mark.proof == Proof::pending)
        marks.push_back(peer.mark);
    }
    return marks;
  }

  Proof proof_ = Proof::pending;
  bool others_cut_off_ = false;
};

}  // namespace shardbus::placement
