#include "core/downing/arbiter.hpp"

#include <algorithm>
#include <utility>

#include "base/model/text.hpp"
#include "core/downing/split_healer.hpp"

namespace shardbus::downing {
namespace {

bool is_listed(const std::vector<NodeKey>& keys, NodeKey key) {
  return std::ranges::find(keys, key) != keys.end();
}

bool intersect(const KeySet& one, const KeySet& other) {
  return std::ranges::any_of(one, [&](NodeKey key) { return contains(other, key); });
}

}  // namespace

Arbiter::Actions Arbiter::step(Time now, const MemberSet& set, const Side& side,
                               const std::optional<Answer>& answer) {
  deadline_ = kNever;
  if (out_ || !takes_part(set, self_)) return {};
  note_departures(set);
  const bool split = !side.gone.empty();
  split_since_ = split ? std::min(split_since_, now) : kNever;
  Actions actions = answer ? on_answer(now, set, side, *answer) : Actions{};
  if (out_) return actions;

  const bool undecided =
      std::ranges::any_of(side.gone, [this](NodeKey key) { return !exclude_at_.contains(key); });
  if (undecided && due(now, std::max(split_since_, answered_at_) + side.patience)) {
    return give_up("lease-majority: members are unreachable and the store has not answered for " +
                   shardbus::to_text(side.patience));
  }
  std::erase_if(exclude_at_, [&](const auto& entry) { return !takes_part(set, entry.first); });
  for (auto& [key, when] : exclude_at_) {
    if (!due(now, when)) continue;
    when = kNever;
    actions.exclusions.push_back({key, "lease-majority: its side lost"});
  }
  const Duration poll = split || !departed_.empty() ? kSplitPoll : kIdlePoll;
  if (!calling_ && actions.call == Call::none && due(now, called_at_ + poll)) {
    actions.call = Call::read;
  }
  if (actions.call != Call::none) {
    calling_ = true;
    called_at_ = now;
  }
  return actions;
}

void Arbiter::on_meeting(const ClusterSide& ours, const ClusterSide& theirs) {
  if (intersect(ours.members, theirs.members) || !outranks(ours, theirs)) return;
  for (const NodeKey key : theirs.members) {
    if (departed_.size() < kLosersMax / 2) insert(departed_, key);
  }
}

void Arbiter::note_departures(const MemberSet& set) {
  std::erase_if(admitted_, [&](NodeKey key) {
    if (takes_part(set, key)) return false;
    if (!is_listed(set.left, key) && departed_.size() < kLosersMax / 2) insert(departed_, key);
    return true;
  });
  // A join that is not counted yet may be abandoned, and repeated by the same incarnation.
  for (const Member& member : set.members) {
    if (set.counted || member.state != MemberState::joining) insert(admitted_, member.node.key);
  }
}

Arbiter::Actions Arbiter::on_answer(Time now, const MemberSet& set, const Side& side,
                                    const Answer& answer) {
  using Kind = Answer::Kind;
  calling_ = false;
  if (answer.kind != Kind::failed) answered_at_ = now;
  if (answer.kind == Kind::record) return on_record(now, set, side, answer.record);
  holds_lease_ = answer.kind == Kind::granted;
  // Only what is read counts, so a write with an unknown outcome needs no handling of its own.
  return {holds_lease_ || answer.kind == Kind::released ? Call::read : Call::none};
}

Arbiter::Actions Arbiter::on_record(Time now, const MemberSet& set, const Side& side,
                                    Record record) {
  const bool held = std::exchange(holds_lease_, false);
  const Call finish = held ? Call::release : Call::none;
  for (const NodeKey key : record.losers) {
    erase(departed_, key);
    if (takes_part(set, key)) exclude_at_.try_emplace(key, now + kGrace);
  }
  if (has_lost(side, record)) {
    Actions actions = give_up("lease-majority: the other side won");
    actions.call = finish;
    return actions;
  }
  if (!side.may_write || (!side.gone.empty() && now < side.claim_at)) return {finish};
  const auto listed = [&](NodeKey key) { return is_listed(record.losers, key); };
  KeySet claim = joined(departed_, side.gone);
  std::erase_if(claim, listed);
  if (claim.empty()) return {finish};
  if (!held) return {Call::acquire};

  std::vector<NodeKey>& losers = record.losers;
  losers.insert(losers.end(), claim.begin(), claim.end());
  if (losers.size() > kLosersMax) losers.erase(losers.begin(), losers.end() - kLosersMax);
  record.winners = side.ours;
  std::erase_if(record.winners, listed);
  return {Call::release, std::move(record)};
}

// The winners cannot list a node that joined the other side during the split. It still has losers
// in its member set, and reaches no winner.
bool Arbiter::has_lost(const Side& side, const Record& record) const {
  if (is_listed(record.losers, self_)) return true;
  return !exclude_at_.empty() && intersect(side.gone, record.winners) &&
         !intersect(side.ours, record.winners);
}

Arbiter::Actions Arbiter::give_up(std::string reason) {
  out_ = true;
  return {.exclusions = {{self_, std::move(reason)}}};
}

bool Arbiter::due(Time now, Time when) {
  if (now < when) deadline_ = std::min(deadline_, when);
  return now >= when;
}

}  // namespace shardbus::downing
