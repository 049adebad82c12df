#include "runtime/control/quiescence.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "base/invariant.hpp"
#include "base/model/features.hpp"

namespace shardbus::control {
namespace {

constexpr int kIntervalsAfterDoubt = 10;  // so that a weak link does not make it flap

// One message may be lost, and the next be late.
Duration patience_for(Duration interval) {
  return interval * 5 / 2;
}

// Their leases need the digests of a majority.
bool has_strict_type(const std::vector<HostedType>& hosts) {
  return std::ranges::any_of(hosts, [](const HostedType& type) { return type.placement.strict; });
}

}  // namespace

Quiescence::Quiescence(const ControlContext& context, Outbox& outbox, const Directory& directory,
                       const Roster& roster, Liveness& liveness, Leadership& leadership,
                       const OwnTypes& own_types)
    : context_(context),
      outbox_(outbox),
      directory_(directory),
      roster_(roster),
      liveness_(liveness),
      leadership_(leadership),
      own_types_(own_types) {}

void Quiescence::on_heartbeat(const Heartbeat& heartbeat) {
  const NodeKey from = heartbeat.from;
  const Digest* const last = directory_.digest_of(from);
  if (last == nullptr || !takes_part(roster_.set(), from)) return;
  if (!leads() && from != leadership_.election().coordinator()) return;
  Sender& sender = senders_[from];
  if (heartbeat.number <= sender.number) return;
  sender.number = heartbeat.number;
  // With a missed digest or another set, the two would not speak of the same things.
  if (heartbeat.repeats == 0 || last->number < heartbeat.repeats ||
      last->set.stamp != roster_.set().stamp) {
    sender.agreed_at = {};
    return;
  }
  sender.agreed_at = context_.now;
  liveness_.heard(from);
  if (!leads()) liveness_.vouched(context_.now - std::chrono::milliseconds(heartbeat.age_ms));
  leadership_.feed();
  const Vote vote{last->vote.term, last->vote.claimant, heartbeat.vote};
  leadership_.step(
      election::DigestSeen{from, heartbeat.number, vote, last->resigned, last->set.stamp});
}

void Quiescence::review(bool has_strangers) {
  const Time now = context_.now;
  std::string_view why = doubt(std::exchange(heard_stranger_, false) || has_strangers);
  all_heard_at_ = why.empty() ? confirmed_at() : Time{};
  const bool confirmed = all_heard_at_ != Time{} && now < all_heard_at_ + patience();
  if (holds_ && !confirmed && why.empty())
    why = leads() ? "a member does not answer" : "the coordinator does not vouch for the members";
  if (!why.empty()) doubts_until_ = now + kIntervalsAfterDoubt * context_.config.digest_interval;
  agrees_ = now >= doubts_until_;
  if (std::exchange(holds_, agrees_ && confirmed) != holds_) {
    outbox_.event(Severity::debug, holds_ ? "gossip.quiescent" : "gossip.active",
                  holds_ ? "heartbeats replace most digests" : std::string(why));
  }
  if (senders_.size() > roster_.set().members.size())
    std::erase_if(senders_,
                  [this](const auto& one) { return !takes_part(roster_.set(), one.first); });
  invariant(!holds_ || liveness_.unheard().unreachable.empty(), "no suspect is vouched for");
}

Time Quiescence::next_deadline() const {
  return holds_ ? all_heard_at_ + patience() : kNever;
}

Duration Quiescence::long_interval() const {
  const ControlConfig& config = context_.config;
  return config.digest_interval * std::ssize(roster_.set().members) / config.small_cluster;
}

Duration Quiescence::patience() const {
  return patience_for(context_.config.digest_interval);
}

// Empty if there is none.
std::string_view Quiescence::doubt(bool has_strangers) {
  const ControlConfig& config = context_.config;
  const MemberSet& set = roster_.set();
  if (std::ssize(set.members) <= config.small_cluster) return "the cluster is small";
  // Digests have to resume well before anybody is suspected.
  if (config.failure.acceptable_pause < 3 * config.digest_interval ||
      std::ranges::count(config.traits.features, kQuiescenceFeature) == 0)
    return "this node needs every digest";
  if (has_strangers || !roster_.in_set() || !set.counted || roster_.self_leaving())
    return "the members change";
  if (!liveness_.unheard().told.empty() || !liveness_.dead().empty()) return "a member is missing";
  if (has_strict_type(own_types_.announced())) return "a type is strict";
  const election::Election& election = leadership_.election();
  if (leads() ? election.authority() == Authority::none
              : liveness_.silence_of(election.coordinator()) > patience())
    return "no coordinator is heard";
  for (const Member& member : set.members) {
    if (const std::string_view why = doubt_about(member); !why.empty()) return why;
  }
  return {};
}

std::string_view Quiescence::doubt_about(const Member& member) const {
  const NodeKey key = member.node.key;
  if (member.state != MemberState::up) return "the members change";
  if (key == context_.self) return {};
  const Digest* const last = directory_.digest_of(key);
  // The coordinator cannot tell whether two others reach each other.
  if (last == nullptr || liveness_.silence_of(key) > patience_for(long_interval()) ||
      liveness_.detector().has_lost_link(key))
    return "the link to a member may be broken";
  if (std::ranges::count(last->traits.features, kQuiescenceFeature) == 0)
    return "a member needs every digest";
  if (last->leaving || last->set.stamp != roster_.set().stamp) return "the members change";
  return last->vote.term == leadership_.vote().term ? "" : "the members elect a coordinator";
}

// When the coordinator's last heartbeat came or, at the coordinator, the oldest of the answers.
Time Quiescence::confirmed_at() const {
  const auto agreed_at = [this](NodeKey key) {
    const auto found = senders_.find(key);
    return found == senders_.end() ? Time{} : found->second.agreed_at;
  };
  if (!leads()) return agreed_at(leadership_.election().coordinator());
  Time oldest = context_.now;
  for (const Member& member : roster_.set().members) {
    if (member.node.key != context_.self) oldest = std::min(oldest, agreed_at(member.node.key));
  }
  return oldest;
}

}  // namespace shardbus::control
