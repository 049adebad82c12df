// How the members agree to change from one database system to another.
#pragma once

#include <span>

#include "base/model/server_mark.hpp"

namespace shardbus::store {

// A two-phase commit over gossip. A node votes for a successor that has all its commits, and then
// stays off its former system. Nobody uses the successor until all have voted for it in one round.
// A member that objects begins a new round. A voter is released once all have entered that round
// on the former system, which proves that none of them has counted its vote.
class SwitchoverVote {
 public:
  // Votes for the system, unless another vote stands. True: the node may change to it.
  [[nodiscard]] bool cast(std::uint64_t system, std::span<const ServerMark> voters);
  // `own`: the system that this node used last, and whether it reaches that now.
  void hear(const ServerMark& own, std::span<const ServerMark> voters);
  // The node has changed to the successor, or to a server that an operator has accepted.
  void finish() { state_ = State::free; }

  // Whether the node has to stay off its former system.
  [[nodiscard]] bool binds() const { return state_ != State::free; }
  // 0 without a vote in this round.
  [[nodiscard]] std::uint64_t successor() const { return state_ >= State::voted ? successor_ : 0; }
  [[nodiscard]] std::uint64_t round() const { return round_; }

 private:
  enum class State : std::uint8_t { free, withdrawn, voted, decided };

  State state_ = State::free;
  std::uint64_t successor_ = 0, round_ = 0;
};

}  // namespace shardbus::store
