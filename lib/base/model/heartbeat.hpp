// What a quiescent cluster sends in place of digests (NODES.md "Quiescence").
#pragma once

#include <cstdint>

#include "base/ids.hpp"

namespace shardbus {

// It stands for the sender's digest `repeats`, sent again as `number`. The coordinator's goes to
// all members. Theirs are answers, and go only to it.
struct Heartbeat {
  NodeKey from;
  std::uint64_t number = 0;   // counted together with the sender's digests
  std::uint64_t repeats = 0;  // nothing has changed since; 0: the sender ends the quiescence
  std::uint64_t vote = 0;     // in place of Vote::digest
  std::uint32_t age_ms = 0;   // from the coordinator: it has heard every member within this time
  friend bool operator==(const Heartbeat&, const Heartbeat&) = default;
};

}  // namespace shardbus
