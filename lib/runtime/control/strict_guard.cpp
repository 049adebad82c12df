#include "runtime/control/strict_guard.hpp"

#include <algorithm>
#include <utility>

namespace shardbus::control {

StrictGuard::StrictGuard(const ControlContext& context, Outbox& outbox, const Roster& roster,
                         const Liveness& liveness, const Leadership& leadership,
                         const KnownTypes& known, const Resolver& resolver)
    : context_(context),
      outbox_(outbox),
      roster_(roster),
      liveness_(liveness),
      leadership_(leadership),
      known_(known),
      resolver_(resolver) {}

bool StrictGuard::confirmed() const {
  return confirmed_ && confirmed_in_ == leadership_.vote().term && liveness_.dead().empty() &&
         resolver_.to_remove().empty() && liveness_.presumed().empty() &&
         confirmed_members_ == keys_of(roster_.set().members);
}

void StrictGuard::note_decision() {
  confirmed_ = confirmed_ && roster_.set().evidence;
}

coordinator::Ordered StrictGuard::confirm(const coordinator::Order& order) {
  if (!roster_.set().evidence) {
    return {Errc::invalid_argument, "no member was removed by evidence alone"};
  }
  confirmed_ = true;
  confirmed_in_ = leadership_.vote().term;
  confirmed_members_ = keys_of(roster_.set().members);
  outbox_.event(Severity::warn, "membership.confirmed",
                "who was removed by evidence is gone for good, says " +
                    (order.actor.empty() ? "an operator" : order.actor));
  return {};
}

// Who was removed since the set counted in full, as far as this node saw it.
void StrictGuard::note_doubted() {
  const MemberSet& set = roster_.set();
  if (!set.evidence) doubted_.clear();
  if (!set.counted) return;
  for (const Member& member : last_counted_) {
    const bool left = member.state == MemberState::leaving || member.state == MemberState::exiting;
    const bool gone = find_member(set, member.node.key) == nullptr;
    if (set.evidence && gone && !left) doubted_.insert(member.node.name);
  }
  if (last_counted_ != set.members) last_counted_ = set.members;
}

std::string StrictGuard::waits() const {
  const bool strict = std::any_of(known_.types().begin(), known_.types().end(),
                                  [](const HostedType& type) { return type.placement.strict; });
  if (!strict || !roster_.in_set() || !roster_.set().evidence) return {};
  std::string names;
  for (const std::string& name : doubted_) {
    const std::vector<Member>& members = roster_.set().members;
    const bool again = std::any_of(members.begin(), members.end(),
                                   [&](const Member& member) { return member.node.name == name; });
    names += (names.empty() ? "" : ", ") + name + (again ? " (before it started again)" : "");
  }
  const bool one = doubted_.size() == 1;
  return "strict types wait: " + (names.empty() ? "members" : names) + (one ? " was" : " were") +
         " removed by evidence alone; `shardbusctl confirm` if " + (one ? "it is" : "they are") +
         " gone for good";
}

void StrictGuard::note_waits() {
  std::string now = waits();
  if (now == strict_waits_) return;
  strict_waits_ = std::move(now);
  if (!strict_waits_.empty()) {
    outbox_.event(Severity::warn, "strict.waits", strict_waits_);
  } else if (roster_.in_set() && !roster_.set().evidence) {
    outbox_.event(Severity::info, "strict.may_run", "the member set counts in full again");
  } else if (roster_.in_set()) {
    outbox_.event(Severity::info, "strict.no_types", "no member hosts a strict type any more");
  }
}

// Rule 13: a removed owner of strict shards runs them for a lease after the removal counted, at
// most; counted here, from when this node saw it.
void StrictGuard::note_removals() {
  confirmed_ = confirmed_ && leadership_.deciding() && confirmed_in_ == leadership_.vote().term;
  const MemberSet& set = roster_.set();
  const bool sure =
      leadership_.election().authority() == Authority::full && set.counted && !set.evidence;
  if (!sure) {
    unchanged_since_ = kNever;
    return;
  }
  KeySet members = keys_of(set.members);
  const bool removed = std::any_of(counted_members_.begin(), counted_members_.end(),
                                   [&](NodeKey key) { return !contains(members, key); });
  if (unchanged_since_ == kNever || counted_in_ != leadership_.vote().term || removed)
    unchanged_since_ = context_.now;
  counted_in_ = leadership_.vote().term;
  counted_members_ = std::move(members);
}

// Clocks run at nearly the same rate: a quarter more is a wide margin.
Time StrictGuard::free_at() const {
  if (unchanged_since_ == kNever || !liveness_.dead().empty()) return kNever;
  return unchanged_since_ + context_.config.lease + context_.config.lease / 4;
}

}  // namespace shardbus::control
