#include "runtime/control/resolver.hpp"

#include "base/model/text.hpp"

namespace shardbus::control {
namespace {

downing::Config downing_config(const ControlConfig& config) {
  downing::Config out;
  out.self = config.self.key;
  out.rules = config.downing;
  out.stable_after = config.stable_after;
  return out;
}

}  // namespace

Resolver::Resolver(ControlContext& context, Outbox& outbox, const Directory& directory,
                   const Roster& roster, Liveness& liveness, Leadership& leadership,
                   Overlaps& overlaps)
    : context_(context),
      outbox_(outbox),
      directory_(directory),
      roster_(roster),
      liveness_(liveness),
      leadership_(leadership),
      overlaps_(overlaps),
      downing_(downing_config(context_.config)) {}

void Resolver::feed() {
  if (!takes_part(roster_.set(), context_.self)) return;
  if (!context_.stale.downing && context_.now < downing_.next_deadline()) return;
  context_.stale.downing = false;
  downing::View view{
      roster_.set(), liveness_.unheard().unreachable, liveness_.dead(), {}, roster_.all_leaving()};
  for (const auto& [key, digest] : directory_.digests()) {
    if (liveness_.detector().reach(key) != failure::Reach::reachable) continue;
    if (takes_part(view.set, key)) view.unreachable_by[key] = digest.unreachable;
  }
  carry_out(downing_.step(context_.now, view));
  warn_of_members();
}

// While this process stood still the others may have decided without it, if they were enough to.
// The policy knows whose side they have given up for by now.
void Resolver::own_pause(Duration late) {
  outbox_.event(Severity::warn, "failure.self_paused", shardbus::to_text(late));
  leadership_.give_up_all();
  if (!roster_.in_set()) return;
  const bool stays = downing::survives_own_pause(context_.config.downing, roster_.set(),
                                                 roster_.all_leaving(), context_.self);
  if (!stays) outbox_.down_self("paused for " + shardbus::to_text(late));
}

void Resolver::carry_out(const std::vector<downing::Output>& outputs) {
  to_remove_.clear();
  KeySet gone;
  for (const downing::Output& output : outputs) {
    const auto* down = std::get_if<downing::DownSelf>(&output);
    context_.rare.hit(down != nullptr ? Mark::steps_down : Mark::silent_removed);
    if (down != nullptr) {
      overlaps_.report(down->reason);
      outbox_.down_self(down->reason);
    } else if (const auto* without = std::get_if<downing::GoOnWithout>(&output)) {
      gone = without->members;
    } else {
      to_remove_ = std::get<downing::RemoveUnreachable>(output).members;
    }
  }
  liveness_.presume(gone);
}

void Resolver::warn_of_members() {
  const std::size_t members = roster_.set().members.size();
  const bool many = downing::too_many_members(context_.config.downing, members);
  if (many == warned_of_members_) return;
  warned_of_members_ = many;
  if (!many) return;
  outbox_.event(Severity::warn, "downing.too_many_members",
                std::to_string(members) + " members, quorum_size is " +
                    std::to_string(context_.config.downing.quorum_size) +
                    ": any split downs all of them");
}

}  // namespace shardbus::control
