#include "runtime/control/leadership.hpp"

#include "base/model/text.hpp"
#include "core/downing/downing.hpp"

namespace shardbus::control {
namespace {

election::Config election_config(const ControlConfig& config) {
  election::Config out;
  out.self = config.self.key;
  out.lease = config.lease;
  out.seed = config.seed;
  out.quorum = downing::quorum_of(config.downing);
  out.break_repeat_lower_term = config.break_repeat_lower_term;
  return out;
}

}  // namespace

Leadership::Leadership(ControlContext& context, Outbox& outbox, const Roster& roster,
                       Liveness& liveness)
    : context_(context),
      outbox_(outbox),
      roster_(roster),
      liveness_(liveness),
      election_(election_config(context_.config)),
      lease_({context_.self, context_.config.lease}) {}

void Leadership::step(const election::Input& input) {
  for (const election::Output& output : election_.step(context_.now, input)) {
    outbox_.event(Severity::info, "election.change", to_text(output));
  }
}

void Leadership::see_digest(const Digest& digest, const std::function<void(NodeKey)>& answer) {
  const election::DigestSeen seen{digest.from.key, digest.number, digest.vote, digest.resigned,
                                  digest.set.stamp};
  for (const election::Output& output : election_.step(context_.now, seen)) {
    if (const auto* older = std::get_if<election::AnswerWithMine>(&output)) {
      answer(older->to);
    } else {
      outbox_.event(Severity::info, "election.change", to_text(output));
    }
  }
  for (const Repeat& repeat : digest.repeats) {
    if (repeat.node == context_.self)
      lease_.step(context_.now, lease::DigestSeen{digest.from.key, repeat.digest});
  }
}

void Leadership::digest_sent(std::uint64_t number) {
  lease_.step(context_.now, lease::DigestSent{number});
  step(election::DigestSent{number});
}

void Leadership::give_up_all() {
  lease_.step(context_.now, lease::Drop{});
  step(election::GiveUp{});
}

void Leadership::feed() {
  if (!context_.stale.election) return;
  context_.stale.election = false;
  lease_.step(context_.now, lease::View{roster_.set()});
  step(election::View{roster_.set(), liveness_.unheard().unreachable, liveness_.dead(),
                      roster_.leaving(), liveness_.presumed()});
}

// Who decides in an older term would go back behind this table. So could a claimant of the same
// term, which both sides of a split brain can reach.
void Leadership::see_table(const TableVersion& version) {
  if (version.term > vote().term || election_.claiming())
    step(election::TermSeen{version.term, version.claimant != context_.self});
}

}  // namespace shardbus::control
