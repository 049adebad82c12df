#include "runtime/control/roster.hpp"

#include <algorithm>

#include "core/downing/downing.hpp"

namespace shardbus::control {

Roster::Roster(const ControlContext& context, const Directory& directory)
    : context_(context),
      directory_(directory),
      membership_({context_.self, downing::quorum_of(context_.config.downing)}) {}

std::vector<membership::Output> Roster::step(const membership::Input& input) {
  return membership_.step(context_.now, input);
}

void Roster::note_joined() {
  if (in_set()) joined_at_ = std::min(joined_at_, context_.now);
}

KeySet Roster::leaving() const {
  KeySet result;
  if (leaving_) insert(result, context_.self);
  for (const Member& member : membership_.set().members) {
    const Digest* peer = directory_.digest_of(member.node.key);
    if (peer != nullptr && peer->leaving) insert(result, member.node.key);
  }
  return result;
}

KeySet Roster::all_leaving() const {
  KeySet result = leaving();
  for (const Member& member : membership_.set().members) {
    const bool stays = member.state == MemberState::up || member.state == MemberState::joining;
    if (!stays) insert(result, member.node.key);
  }
  return result;
}

std::size_t Roster::members_up() const {
  const std::vector<Member>& members = membership_.set().members;
  return static_cast<std::size_t>(
      std::count_if(members.begin(), members.end(),
                    [](const Member& member) { return member.state == MemberState::up; }));
}

}  // namespace shardbus::control
