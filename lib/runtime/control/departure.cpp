#include "runtime/control/departure.hpp"

#include <algorithm>

#include "base/model/features.hpp"
#include "base/model/table.hpp"

namespace shardbus::control {

Departure::Departure(ControlContext& context, Outbox& outbox, const Directory& directory,
                     Roster& roster, const Liveness& liveness, Leadership& leadership,
                     const TableReplica& replica, const OwnTypes& own_types, Overlaps& overlaps,
                     const Gossip& gossip)
    : context_(context),
      outbox_(outbox),
      directory_(directory),
      roster_(roster),
      liveness_(liveness),
      leadership_(leadership),
      replica_(replica),
      own_types_(own_types),
      overlaps_(overlaps),
      gossip_(gossip) {}

void Departure::request(const StopNeeds& needs) {
  roster_.leave(needs);
  context_.stale.look_again();
}

Standing Departure::standing() const {
  const MemberSet& set = roster_.set();
  const Member* const self = find_member(set, context_.self);
  bool all_leave = self != nullptr;
  for (const Member& member : set.members) {
    if (&member == self || contains(liveness_.dead(), member.node.key)) continue;
    const Digest* const heard = directory_.digest_of(member.node.key);
    all_leave &= heard != nullptr && heard->leaving;
  }
  return {.leaving = true,
          .others_stay = !liveness_.staying().empty(),
          .alone = self != nullptr && set.members.size() == 1,
          .handed_over = self != nullptr && self->state == MemberState::exiting,
          .expelled = outbox_.stopped() && self == nullptr && !set.members.empty() &&
                      std::ranges::count(set.left, context_.self) == 0,
          .all_leave = all_leave};
}

std::vector<RegionAnswer> Departure::take_progress() {
  const Digest* const heard = roster_.stop_needs().stage == StopStage::working
                                  ? directory_.digest_of(leadership_.election().coordinator())
                                  : nullptr;
  const bool needed =
      heard != nullptr && std::ranges::count(heard->traits.features, kCloseFeature) == 0;
  return reports_.take(context_.now, needed, context_.self, replica_.table());
}

void Departure::proceed() {
  if (!liveness_.staying().empty() && leadership_.election().claiming()) {
    leadership_.step(election::GiveUp{});
  }
  if (roster_.cluster_id() != 0 && !nobody_else()) return;  // SelfRemoved will tell
  outbox_.leave_done();
}

// Nobody is left to say whether the version that removes this node counted, and it cannot decide in
// a set that it is not in: only as a new incarnation can it be of use again.
void Departure::give_up_when_orphaned() {
  if (roster_.cluster_id() == 0 || !nobody_else()) return;
  overlaps_.report("the others removed this node, and died");
  outbox_.down_self("all members that were removing this node have died");
}

// Those that left before it learn from it alone that the version without them counts, so the last
// one goes when it has said so.
void Departure::leave_as_last() {
  // Its strict types need the lease of a member.
  if (roster_.stop_needs().stage == StopStage::working) return;
  const MemberSet& set = roster_.set();
  const bool alone = roster_.in_set() && set.members.size() == 1 && set.counted;
  if (!roster_.self_leaving() || outbox_.stopped() || !alone ||
      gossip_.published().set != brief_of(set))
    return;
  context_.rare.hit(Mark::last_leaves);
  outbox_.leave_done();
}

std::vector<std::string> Departure::only_here() const {
  std::vector<std::string> result;
  const KeySet others =
      roster_.self_leaving() && !outbox_.stopped() ? liveness_.staying() : KeySet{};
  if (others.empty()) return result;
  for (const HostedType& type : own_types_.announced()) {
    const bool elsewhere = std::any_of(others.begin(), others.end(), [&](NodeKey key) {
      const Digest* peer = directory_.digest_of(key);
      return peer != nullptr && find_hosted(peer->hosts, type.name) != nullptr;
    });
    if (!elsewhere) result.push_back(type.name);
  }
  return result;
}

// Of a version that removes this node, those that it leaves behind say whether it counts.
bool Departure::nobody_else() const {
  const std::vector<Member>& members = roster_.set().members;
  return !roster_.in_set() && !members.empty() &&
         std::all_of(members.begin(), members.end(), [this](const Member& member) {
           return contains(liveness_.dead(), member.node.key);
         });
}

}  // namespace shardbus::control
