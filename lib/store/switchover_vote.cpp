#include "store/switchover_vote.hpp"

#include <algorithm>

namespace shardbus::store {

bool SwitchoverVote::cast(std::uint64_t system, std::span<const ServerMark> voters) {
  const auto has_changed = [system](const ServerMark& other) { return other.system == system; };
  if (std::ranges::all_of(voters, has_changed)) return true;
  if (state_ < State::voted) {
    state_ = State::voted;
    successor_ = system;
  }
  if (successor_ != system) return false;
  const auto agrees = [&](const ServerMark& other) {
    return has_changed(other) || (other.successor == system && other.round == round_);
  };
  if (std::ranges::all_of(voters, agrees)) state_ = State::decided;
  return state_ == State::decided;
}

void SwitchoverVote::hear(const ServerMark& own, std::span<const ServerMark> voters) {
  if (state_ == State::decided) return;
  std::uint64_t next = round_;
  for (const ServerMark& other : voters) {
    const bool proposes = other.successor != 0 && other.successor != own.system;
    const bool objects = state_ == State::voted ? successor_ != other.successor : own.reached;
    next = std::max(next, other.round + (proposes && objects && other.round == round_ ? 1 : 0));
  }
  if (next > round_ && state_ == State::voted) state_ = State::withdrawn;
  round_ = next;
  const auto has_stayed = [&](const ServerMark& other) {
    return other.round == round_ && (other.system == own.system || other.system == 0);
  };
  if (state_ == State::withdrawn && std::ranges::all_of(voters, has_stayed)) state_ = State::free;
}

}  // namespace shardbus::store
