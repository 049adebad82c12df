#include "runtime/control/deaths.hpp"

#include "base/model/text.hpp"

namespace shardbus::control {

Deaths::Deaths(ControlContext& context, Outbox& outbox, const Directory& directory,
               const Roster& roster, Liveness& liveness, TableReplica& replica, Gossip& gossip,
               Connections& connections)
    : context_(context),
      outbox_(outbox),
      directory_(directory),
      roster_(roster),
      liveness_(liveness),
      replica_(replica),
      gossip_(gossip),
      connections_(connections) {}

void Deaths::learn(NodeKey node, const std::string& why) {
  if (node == context_.self) {
    outbox_.down_self("declared dead: " + why);
    return;
  }
  if (!takes_part(roster_.set(), node)) {
    ++context_.ignored.unknown_death;
    context_.rare.hit(Mark::death_of_stranger);
    return;
  }
  if (liveness_.prove(node)) context_.stale.look_again();
  if (!liveness_.add_dead(node)) return;
  // An open pull may have gone to that node.
  replica_.allow_pull();
  gossip_.allow_pull();
  connections_.note_dead(node);
  context_.stale.look_again();
  outbox_.event(Severity::warn, "failure.dead", shardbus::to_text(node) + ": " + why);
  liveness_.step(failure::ProofOfDeath{node});
}

void Deaths::believe(NodeKey node, const std::string& why) {
  if (contains(liveness_.dead(), node)) return;
  learn(node, why);
  if (contains(liveness_.dead(), node)) liveness_.add_unproven(node);
}

// Returns false for what an older incarnation says, and for a second node of one name.
bool Deaths::note_incarnation(const NodeInfo& node, Credentials shown) {
  if (node.name == context_.config.self.name) {
    // At another address it is a copy of our name and proves nothing while we live, unless the
    // others gave us up for it.
    const bool successor = node.peer == context_.config.self.peer || shown.admitted;
    if (!successor) ++context_.ignored.duplicate_name;
    if (successor && node.incarnation > context_.config.self.incarnation)
      outbox_.down_self("newer incarnation");
    return false;
  }
  const MemberSet& set = roster_.set();
  // Of one name there is one incarnation in a list.
  if (set.counted && find_member(set, node.key) != nullptr) return true;
  KeySet counted = keys_of(set.members);
  for (const NodeKey key : set.previous) insert(counted, key);
  for (const NodeKey key : counted) {
    const NodeInfo* known = directory_.info_of(key);
    if (known == nullptr || key == node.key || known->name != node.name) continue;
    const bool moved = known->peer != node.peer;
    const bool heard = !contains(liveness_.dead(), key) &&
                       liveness_.detector().reach(key) == failure::Reach::reachable;
    // A restart with the clock behind gives a lower number, which the others may have admitted.
    const bool took_over = shown.up_to_date && !moved && !heard;
    if (known->incarnation > node.incarnation && !took_over) {
      ++context_.ignored.old_incarnation;
      context_.rare.hit(Mark::old_incarnation_refused);
      return false;
    }
    // Another machine of the same name is no proof while the first one is heard.
    if (moved && heard) {
      ++context_.ignored.duplicate_name;
      return false;
    }
    context_.rare.hit_if(!contains(liveness_.dead(), key), Mark::incarnation_ended);
    learn(key, "newer incarnation");
  }
  return true;
}

void Deaths::down_by_name(const std::string& name, const std::string& actor) {
  for (const Member& member : roster_.set().members) {
    if (member.node.name != name) continue;
    believe(member.node.key, actor.empty() ? "operator" : "operator " + actor);
    return;
  }
  outbox_.event(Severity::warn, "membership.down_unknown", name);
}

}  // namespace shardbus::control
