#include "runtime/control/member_changes.hpp"

#include "base/model/text.hpp"
#include "base/random.hpp"

namespace shardbus::control {
namespace {

constexpr std::size_t kStrangersMax = 64;

}  // namespace

MemberChanges::MemberChanges(ControlContext& context, Outbox& outbox, Directory& directory,
                             Roster& roster, Liveness& liveness, const Leadership& leadership,
                             const TableReplica& replica, Overlaps& overlaps, Gossip& gossip,
                             const Connections& connections, const JoinDesk& desk,
                             const Resolver& resolver, StrictGuard& strict,
                             const Allocator& allocator)
    : context_(context),
      outbox_(outbox),
      directory_(directory),
      roster_(roster),
      liveness_(liveness),
      leadership_(leadership),
      replica_(replica),
      overlaps_(overlaps),
      gossip_(gossip),
      connections_(connections),
      desk_(desk),
      resolver_(resolver),
      strict_(strict),
      allocator_(allocator) {}

void MemberChanges::found_cluster() {
  roster_.enter_cluster(1 + Random(context_.config.seed).below(kMaxWireInteger));
  carry_out(roster_.step(membership::Create{context_.config.self}));
}

void MemberChanges::sync() {
  liveness_.watch_members();
  forget_strangers();
}

void MemberChanges::carry_out(const std::vector<membership::Output>& outputs) {
  for (const membership::Output& output : outputs) {
    context_.stale.look_again();
    context_.stale.types = true;
    outbox_.event(Severity::info, "membership.change", to_text(output));
    if (std::holds_alternative<membership::Forked>(output)) {
      const std::string why = "split brain: another side has a newer member set";
      overlaps_.report(why);
      return outbox_.down_self(why);
    }
    if (!std::holds_alternative<membership::SelfRemoved>(output)) continue;
    if (roster_.self_leaving()) {
      outbox_.leave_done();
      return;
    }
    overlaps_.report("the others removed this node");
    outbox_.down_self("removed from the member set");
    return;
  }
}

// Returns whether the set changed, so that everything has to be looked at again.
bool MemberChanges::decide() {
  if (!leadership_.deciding()) return false;
  const auto outputs =
      roster_.step(membership::Decide{leadership_.election().vote().term, wishes()});
  carry_out(outputs);
  strict_.note_decision();
  return !outputs.empty();
}

// Strangers are remembered only to tell their old digests from new ones; many of them are not worth
// the memory.
void MemberChanges::forget_strangers() {
  const MemberSet& set = roster_.set();
  if (directory_.digests().size() <= set.members.size() + kStrangersMax) return;
  const auto involved = [&](NodeKey key) { return takes_part(set, key) || desk_.waits(key); };
  directory_.keep_digests(involved);
  const auto needed = [&](NodeKey key) {
    return key == context_.self || involved(key) || connections_.connected(key) ||
           replica_.shards_of(key) > 0;
  };
  directory_.keep_infos(needed);
  gossip_.keep_answers(needed);
}

membership::Wishes MemberChanges::wishes() {
  membership::Wishes result;
  result.dead = liveness_.dead();
  result.presumed = liveness_.presumed();
  result.unreachable = resolver_.to_remove();
  result.reachable = keys_of(roster_.set().members);
  for (const NodeKey key : liveness_.unheard().unreachable) erase(result.reachable, key);
  result.leaving = roster_.leaving();
  erase(result.leaving, context_.self);
  for (const Member& member : roster_.set().members) {
    const NodeKey key = member.node.key;
    const bool done = member.state == MemberState::leaving && allocator_.core().drained(key);
    if (done) insert(result.drained, key);
    const Digest* const heard = directory_.digest_of(key);
    // A new coordinator may not have heard the declaration yet, or only an earlier digest.
    const bool has_declared = heard != nullptr && heard->leaving;
    if (has_declared ? heard->stop.stage != StopStage::none : key != context_.self)
      insert(result.closing, key);
  }
  result.joiners = desk_.joiners();
  result.confirmed = strict_.confirmed();
  return result;
}

}  // namespace shardbus::control
