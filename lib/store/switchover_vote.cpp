#include "store/switchover_vote.hpp"

#include <algorithm>

namespace shardbus::store {

void SwitchoverVote::hear(const ServerMark& own, std::span<const ServerMark> voters) {
  std::uint64_t next = round_;
  for (const ServerMark& other : voters) {
    const bool proposes = other.successor != 0 && other.successor != own.system;
    const bool objects = successor_ == 0 ? own.reached : successor_ != other.successor;
    next = std::max(next, other.round + (proposes && objects && other.round == round_ ? 1 : 0));
  }
  if (next > round_) successor_ = 0;
  round_ = next;
}

bool SwitchoverVote::is_unanimous(std::uint64_t system, std::span<const ServerMark> voters) const {
  return std::ranges::all_of(voters, [&](const ServerMark& other) {
    return other.system == system ||
           (successor_ == system && other.successor == system && other.round == round_);
  });
}

}  // namespace shardbus::store
