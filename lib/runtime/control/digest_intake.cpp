#include "runtime/control/digest_intake.hpp"

#include <algorithm>

#include "base/model/features.hpp"
#include "core/downing/split_healer.hpp"

namespace shardbus::control {

DigestIntake::DigestIntake(ControlContext& context, Outbox& outbox, Directory& directory,
                           Roster& roster, Liveness& liveness, Leadership& leadership,
                           TableReplica& replica, Gossip& gossip, Applicant& applicant,
                           Deaths& deaths, MemberChanges& changes)
    : context_(context),
      outbox_(outbox),
      directory_(directory),
      roster_(roster),
      liveness_(liveness),
      leadership_(leadership),
      replica_(replica),
      gossip_(gossip),
      applicant_(applicant),
      deaths_(deaths),
      changes_(changes) {}

void DigestIntake::accept(const Digest& digest) {
  if (digest.from.key == context_.self) return;
  if (!known_cluster(digest) || !check_identity(digest)) return;
  const bool joins = roster_.cluster_id() == 0 || digest.cluster_id == 0;
  if (joins) note_peer(digest);  // which may let this node in
  if (roster_.cluster_id() == 0 || digest.cluster_id == 0 || reject_minority(digest)) return;
  const auto changes = roster_.step(membership::Seen{digest.from.key, digest.set});
  const bool missing =
      !changes.empty() && std::holds_alternative<membership::Missing>(changes.back());
  if (missing) return miss_set(digest);
  if (!joins) note_peer(digest);
  if (!changes.empty()) {
    changes_.carry_out(changes);
    if (outbox_.stopped()) return;
    changes_.sync();
  }
  if (!takes_part(roster_.set(), digest.from.key)) {
    ++context_.ignored.unknown_sender;
    if (digest.set.stamp < roster_.set().stamp) gossip_.answer(digest.from.key);
    return;
  }
  liveness_.heard(digest.from.key);
  if (has_missed_admission(digest)) gossip_.answer(digest.from.key);
  for (const NodeKey key : digest.dead) deaths_.believe(key, "told by a member");
  if (outbox_.stopped()) return;
  leadership_.feed();
  leadership_.see_digest(digest, [this](NodeKey to) { gossip_.answer(to); });
  replica_.compare(digest);
}

// Such a member does not listen to this node, and all whom it knows may have died. During a join
// every member is behind for a moment, so a joiner leaves that to its coordinator while it has one.
bool DigestIntake::has_missed_admission(const Digest& digest) const {
  const MemberSet& set = roster_.set();
  if (digest.set.stamp >= set.stamp) return false;
  const NodeKey coordinator = leadership_.election().coordinator();
  const bool is_led = coordinator != kNoNode &&
                      (coordinator == context_.self
                           ? leadership_.deciding()
                           : liveness_.detector().reach(coordinator) == failure::Reach::reachable);
  if (!is_led) return !liveness_.is_counted_by(digest.from.key);
  const Member* const self = find_member(set, context_.self);
  return self != nullptr && self->state != MemberState::joining &&
         digest.set.stamp.number < self->age;
}

void DigestIntake::on_linked(NodeKey from, const Digest& digest) {
  if (digest.from.key != from) return;
  accept(digest);
  const bool ours = digest.cluster == context_.config.cluster && roster_.cluster_id() != 0 &&
                    (digest.cluster_id == 0 || digest.cluster_id == roster_.cluster_id());
  const bool behind = !outbox_.stopped() && ours && digest.set.stamp < roster_.set().stamp;
  if (behind) gossip_.answer(from);
}

// Only the last member can tell those that left before it that their removal counts. Its last
// published digest may be lost, and it cannot close before they do.
void DigestIntake::on_linked_after_stop(NodeKey from, const Digest& digest) {
  const MemberSet& set = roster_.set();
  const bool was_last = roster_.self_leaving() && roster_.in_set() && set.members.size() == 1;
  if (!was_last || digest.from.key != from || digest.cluster_id != roster_.cluster_id() ||
      std::ranges::count(set.left, from) == 0)
    return;
  directory_.remember(digest.from);
  gossip_.answer(from);
}

void DigestIntake::note_peer(const Digest& digest) {
  directory_.note(digest);
  liveness_.note_counting(digest);
  if (roster_.cluster_id() == 0 && digest.cluster_id != 0) applicant_.learn_contact(digest);
}

// Clusters never merge by accident: the name and the random id must both fit.
bool DigestIntake::known_cluster(const Digest& digest) {
  const bool joins = digest.cluster_id == 0 || roster_.cluster_id() == 0;
  if (digest.cluster == context_.config.cluster &&
      (joins || digest.cluster_id == roster_.cluster_id()))
    return true;
  if (++context_.ignored.other_cluster == 1) {
    outbox_.event(Severity::warn, "digest.other_cluster",
                  digest.from.name + " of " + digest.cluster);
  }
  return false;
}

// A newer incarnation of a name proves the end of the older ones.
bool DigestIntake::check_identity(const Digest& digest) {
  const Digest* known = directory_.digest_of(digest.from.key);
  if (known != nullptr && digest.number <= known->number) {
    ++context_.ignored.old_digest;
    return false;
  }
  const MemberSet& mine = roster_.set();
  const bool as_mine = is_brief(digest.set) && digest.set.stamp == mine.stamp;
  const bool ours = digest.cluster_id == roster_.cluster_id();
  const Identity identity = deaths_.note_incarnation(
      digest.from, {.admitted = ours && takes_part(as_mine ? mine : digest.set, digest.from.key),
                    .set = ours && digest.set.stamp.number > 0 ? &digest.set : nullptr});
  if (identity == Identity::needs_list) {
    directory_.remember(digest.from);
    gossip_.ask_for_set(digest.from.key);
  }
  return identity == Identity::current;
}

// A firewall that rejects connections makes a minority take all others for dead. Believing it
// would destroy the majority's state, so the minority is removed instead, and gives up when it
// finds this side. One that cannot look for it is believed, or the split would last.
bool DigestIntake::reject_minority(const Digest& digest) {
  const MemberSet& set = roster_.set();
  if (digest.dead.empty() && (is_brief(digest.set) || digest.set.stamp == set.stamp)) return false;
  if (context_.config.downing.policy == DowningPolicy::lease_majority) return false;
  if (std::ranges::count(digest.set.left, context_.self) > 0) return false;
  if (std::ranges::count(digest.traits.features, kHealingFeature) == 0) return false;
  if (downing::is_rival_set(digest.set, set, context_.self)) {
    deaths_.learn(digest.from.key, "it went on without this node");
    return true;
  }
  if (roster_.self_leaving()) return false;
  const KeySet minority =
      downing::mistaken_minority(digest, set, liveness_.heard_side().members, context_.self);
  for (const NodeKey key : minority) deaths_.learn(key, "it took the majority for dead");
  return !minority.empty();
}

// What it says is of a set that this node does not know: it counts when it comes again with the
// list. That its sender lives can be seen now.
void DigestIntake::miss_set(const Digest& digest) {
  context_.rare.hit(Mark::set_asked_for);
  directory_.remember(digest.from);
  if (takes_part(roster_.set(), digest.from.key)) {
    liveness_.heard(digest.from.key);
  }
  // The digest that admits a node names it as unheard. If that stood until the next list, a slow
  // first connection would look like a split.
  const Member* const self = find_member(roster_.set(), context_.self);
  const Digest* const known = directory_.digest_of(digest.from.key);
  if (self != nullptr && self->state == MemberState::joining && known != nullptr) {
    Digest updated = *known;
    erase(updated.unreachable, context_.self);
    if (contains(digest.unreachable, context_.self)) insert(updated.unreachable, context_.self);
    directory_.note(updated);
  }
  gossip_.ask_for_set(digest.from.key);
}

}  // namespace shardbus::control
