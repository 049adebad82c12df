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

bool Deaths::is_heard(NodeKey node) const {
  return !contains(liveness_.dead(), node) &&
         liveness_.detector().reach(node) == failure::Reach::reachable;
}

// Whether `node` started after `known`. A restart with the clock behind gives a lower number, so at
// one address the order of their admissions overrules the numbers.
Identity Deaths::order_of(const NodeInfo& node, const MemberSet* theirs,
                          const NodeInfo& known) const {
  const bool is_lower = node.incarnation < known.incarnation;
  if (theirs == nullptr || known.peer != node.peer)
    return is_lower ? Identity::refused : Identity::current;
  const MemberSet& mine = roster_.set();
  const Member* const member = find_member(mine, known.key);
  const std::uint64_t known_age = member != nullptr ? member->age : 0;
  if (!is_lower) {
    // A predecessor may have won a term that this node never saw, but so may a successor.
    const bool predates =
        theirs->stamp.number < known_age && (theirs->stamp < mine.stamp || is_heard(known.key));
    return predates ? Identity::refused : Identity::current;
  }
  if (theirs->stamp <= mine.stamp || is_heard(known.key)) return Identity::refused;
  if (is_brief(*theirs)) return Identity::needs_list;
  const Member* const successor = find_member(*theirs, node.key);
  const bool follows = successor != nullptr && successor->age > known_age &&
                       !takes_part(mine, node.key) && !roster_.core().forks(*theirs);
  return follows ? Identity::current : Identity::refused;
}

Identity Deaths::note_incarnation(const NodeInfo& node, Credentials shown) {
  if (node.name == context_.config.self.name) {
    // At another address it is a copy of our name and proves nothing while we live, unless the
    // others gave us up for it.
    const bool successor = node.peer == context_.config.self.peer || shown.admitted;
    if (!successor) ++context_.ignored.duplicate_name;
    if (successor && node.incarnation > context_.config.self.incarnation)
      outbox_.down_self("newer incarnation");
    return Identity::refused;
  }
  const MemberSet& set = roster_.set();
  // Of one name there is one incarnation in a list.
  if (set.counted && find_member(set, node.key) != nullptr) return Identity::current;
  KeySet counted = keys_of(set.members);
  for (const NodeKey key : set.previous) insert(counted, key);
  for (const NodeKey key : counted) {
    const NodeInfo* known = directory_.info_of(key);
    if (known == nullptr || key == node.key || known->name != node.name) continue;
    if (const Identity order = order_of(node, shown.set, *known); order != Identity::current) {
      ++context_.ignored.old_incarnation;
      context_.rare.hit(Mark::old_incarnation_refused);
      return order;
    }
    // Another machine of the same name is no proof while the first one is heard.
    if (known->peer != node.peer && is_heard(key)) {
      ++context_.ignored.duplicate_name;
      return Identity::refused;
    }
    context_.rare.hit_if(!contains(liveness_.dead(), key), Mark::incarnation_ended);
    learn(key, "newer incarnation");
  }
  return Identity::current;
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
