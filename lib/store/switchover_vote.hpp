// How the members agree to change from one database system to another.
#pragma once

#include <span>

#include "base/model/server_mark.hpp"

namespace shardbus::store {

// A two-phase commit over gossip. A node votes for a successor that has all its commits, and uses
// no other system while that vote stands. Nobody uses the successor until all have voted for it in
// one round. A round ends only when it cannot become unanimous, and that releases its votes.
class SwitchoverVote {
 public:
  // Has no effect while an earlier vote stands.
  void cast(std::uint64_t system) {
    if (successor_ == 0) successor_ = system;
  }
  // The node has changed to the successor, or to a server that an operator has accepted.
  void finish() { successor_ = 0; }
  // `own`: the system that this node used last, and whether it reaches that now.
  void hear(const ServerMark& own, std::span<const ServerMark> voters);
  [[nodiscard]] bool is_unanimous(std::uint64_t system, std::span<const ServerMark> voters) const;

  // 0 without a vote.
  [[nodiscard]] std::uint64_t successor() const { return successor_; }
  [[nodiscard]] std::uint64_t round() const { return round_; }

 private:
  std::uint64_t successor_ = 0, round_ = 0;
};

}  // namespace shardbus::store
