#include "runtime/control/liveness.hpp"

#include <algorithm>
#include <utility>

#include "base/model/text.hpp"
#include "core/downing/downing.hpp"
#include "core/downing/split_healer.hpp"

namespace shardbus::control {
namespace {

constexpr Duration kHeardLately = std::chrono::seconds(1);  // several digests at any interval

}  // namespace

Liveness::Liveness(ControlContext& context, Outbox& outbox, const Roster& roster)
    : context_(context), outbox_(outbox), roster_(roster), detector_(context_.config.failure) {
  step(failure::Tick{});
}

void Liveness::tick(const std::function<void(Duration)>& paused) {
  const std::vector<failure::Output> outputs = detector_.step(context_.now, failure::Tick{});
  for (const failure::Output& output : outputs) {
    if (const auto* pause = std::get_if<failure::SelfPaused>(&output)) paused(pause->late);
  }
  note(outputs);
}

void Liveness::step(const failure::Input& input) {
  note(detector_.step(context_.now, input));
}

void Liveness::heard(NodeKey member) {
  step(failure::Heard{member});
  heard_at_[member] = context_.now;
}

void Liveness::vouched(Time at) {
  step(failure::Vouched{at});
  vouched_at_ = std::max(vouched_at_, at);
}

Duration Liveness::silence_of(NodeKey member) const {
  const auto heard = heard_at_.find(member);
  return heard == heard_at_.end() ? Duration::max() : context_.now - heard->second;
}

// Whether the sender has this node in its set. Of a brief set other than this node's nobody knows,
// so what was known before stays.
void Liveness::note_counting(const Digest& digest) {
  const MemberSet& mine = roster_.set();
  const bool as_mine = digest.set.stamp == mine.stamp;
  if (is_brief(digest.set) && !as_mine) return;
  const bool counts = takes_part(as_mine ? mine : digest.set, context_.self);
  const NodeKey from = digest.from.key;
  if (counts ? insert(counted_by_, from) : erase(counted_by_, from)) context_.stale.look_again();
}

void Liveness::watch_members() {
  const MemberSet& set = roster_.set();
  const auto buried = [&](NodeKey key) { return !takes_part(set, key); };
  if (std::erase_if(dead_, buried) > 0) context_.stale.unheard = true;
  std::erase_if(heard_at_, [&](const auto& heard) { return !takes_part(set, heard.first); });
  std::erase_if(counted_by_, buried);
  std::erase_if(unproven_, buried);
  for (const Member& member : set.members) {
    const NodeKey key = member.node.key;
    if (key == context_.self || detector_.watches(key)) continue;
    step(failure::Watch{key});
    context_.stale.unheard = true;
    if (contains(dead_, key)) step(failure::ProofOfDeath{key});
  }
  for (const NodeKey key : detector_.watched()) {
    if (takes_part(set, key)) continue;
    step(failure::Forget{key});
    context_.stale.unheard = true;
  }
}

const Unheard& Liveness::unheard() {
  if (!std::exchange(context_.stale.unheard, false)) return unheard_;
  unheard_ = Unheard{};
  for (const NodeKey key : detector_.watched()) {
    if (key == context_.self || contains(dead_, key)) continue;
    const bool silent = detector_.reach(key) != failure::Reach::reachable;
    if (silent) insert(unheard_.unreachable, key);
    if (silent || !contains(counted_by_, key)) insert(unheard_.told, key);
  }
  return unheard_;
}

void Liveness::presume(const KeySet& gone) {
  if (gone == presumed_) return;
  const bool more = std::any_of(gone.begin(), gone.end(),
                                [this](NodeKey key) { return !contains(presumed_, key); });
  presumed_ = gone;
  context_.stale.look_again();
  if (more) {
    outbox_.event(
        Severity::warn, "downing.goes_on",
        downing::to_text(context_.config.downing) + ": without " + shardbus::to_text(gone));
  }
}

// The others that are here and will be.
KeySet Liveness::staying() const {
  KeySet result;
  const KeySet going = roster_.leaving();
  for (const Member& member : roster_.set().members) {
    const NodeKey key = member.node.key;
    const bool stays = key != context_.self && member.state == MemberState::up &&
                       !contains(going, key) && !contains(dead_, key) &&
                       detector_.reach(key) == failure::Reach::reachable;
    if (stays) insert(result, key);
  }
  return result;
}

ClusterSide Liveness::heard_side() const {
  KeySet heard{context_.self};
  for (const auto& [key, at] : heard_at_) {
    if (context_.now - std::max(at, vouched_at_) < kHeardLately && !contains(dead_, key))
      insert(heard, key);
  }
  ClusterSide side = downing::side_of(roster_.set(), heard);
  side.quorum = side.quorum && roster_.set().counted;
  return side;
}

ClusterSide Liveness::possible_side() const {
  KeySet possible{context_.self};
  for (const NodeKey key : detector_.watched()) {
    if (detector_.reach(key) == failure::Reach::reachable) insert(possible, key);
  }
  return downing::side_of(roster_.set(), possible);
}

// The others may have given shards away since a majority of them was heard last. `available` types
// went on all the time; this node tells, as nobody else can.
void Liveness::report_overlap(std::uint64_t shards, const std::string& why) {
  const Duration since = context_.now - majority_heard_at();
  if (shards == 0 || since <= context_.config.digest_interval) return;
  outbox_.event(Severity::warn, "owner.overlap",
                std::to_string(shards) + " shards may have had two owners for at most " +
                    shardbus::to_text(since) + ": " + why);
}

void Liveness::note(const std::vector<failure::Output>& outputs) {
  for (const failure::Output& output : outputs) {
    const auto* changed = std::get_if<failure::Changed>(&output);
    if (changed == nullptr) continue;
    context_.stale.look_again();
    const bool good = changed->reach == failure::Reach::reachable;
    outbox_.event(good ? Severity::info : Severity::warn, "failure.reach", to_text(output));
  }
}

// When the last of the members that make a majority with this node was heard.
Time Liveness::majority_heard_at() const {
  const std::vector<Member>& members = roster_.set().members;
  std::vector<Time> times;
  for (const Member& member : members) {
    const auto heard = heard_at_.find(member.node.key);
    if (member.node.key == context_.self) times.push_back(context_.now);
    if (heard != heard_at_.end()) times.push_back(std::max(heard->second, vouched_at_));
  }
  const std::size_t needed = members.size() / 2 + 1;
  if (times.size() < needed) return context_.now;
  std::sort(times.begin(), times.end(), std::greater<>());
  return times[needed - 1];
}

}  // namespace shardbus::control
