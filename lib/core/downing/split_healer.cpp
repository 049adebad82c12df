#include "core/downing/split_healer.hpp"

#include <algorithm>
#include <tuple>

namespace shardbus::downing {
namespace {

constexpr std::size_t kMeetingsMax = 16;
constexpr Duration kMeetingForgotten = std::chrono::seconds(10);

bool share_a_member(const KeySet& some, const KeySet& others) {
  return std::ranges::any_of(some, [&](NodeKey key) { return contains(others, key); });
}

}  // namespace

ClusterSide side_of(const MemberSet& set, const KeySet& present) {
  ClusterSide side;
  for (const Member& member : set.members) {
    if (!contains(present, member.node.key)) continue;
    const std::uint64_t incarnation = member.node.incarnation;
    side.oldest = side.members.empty() ? incarnation : std::min(side.oldest, incarnation);
    insert(side.members, member.node.key);
  }
  side.quorum = !set.evidence && 2 * side.members.size() > set.members.size();
  if (!set.counted) {  // it can be committed only with a majority of the previous list too
    const auto is_present = [&present](NodeKey key) { return contains(present, key); };
    side.quorum &= 2 * std::ranges::count_if(set.previous, is_present) > std::ssize(set.previous);
  }
  return side;
}

bool outranks(const ClusterSide& one, const ClusterSide& other) {
  return std::tuple(one.quorum, one.members.size(), other.oldest, other.members) >
         std::tuple(other.quorum, other.members.size(), one.oldest, one.members);
}

KeySet mistaken_minority(const Digest& digest, const MemberSet& mine, const KeySet& heard,
                         NodeKey self) {
  const bool listed = !is_brief(digest.set) && digest.set.stamp > mine.stamp;
  // A majority removed whoever is missing from such a list.
  if (listed && digest.set.counted && !digest.set.evidence) return {};
  KeySet theirs = keys_of((listed ? digest.set : mine).members);
  for (const NodeKey key : digest.dead) erase(theirs, key);
  if (contains(theirs, self) || !contains(theirs, digest.from.key)) return {};
  std::size_t known = 0, written_off = 0;
  for (const Member& member : mine.members) {
    const NodeKey key = member.node.key;
    // The sender may lack a joiner only because it never saw an admission that did not count.
    const bool is_proposed = !mine.counted && member.state == MemberState::joining &&
                             std::ranges::count(mine.previous, key) == 0;
    if (is_proposed && !contains(theirs, key) && std::ranges::count(digest.dead, key) == 0)
      continue;
    ++known;
    const bool left = std::ranges::count(digest.set.left, key) > 0;
    if (contains(heard, key) && !contains(theirs, key) && !left) ++written_off;
  }
  return 2 * written_off > known ? theirs : KeySet{};
}

bool is_rival_set(const MemberSet& theirs, const MemberSet& mine, NodeKey self) {
  if (is_brief(theirs) || !theirs.counted || theirs.stamp >= mine.stamp) return false;
  // A version from before this node joined is merely old.
  const Member* const member = find_member(mine, self);
  return member != nullptr && member->age <= theirs.stamp.number && !takes_part(theirs, self);
}

void SplitHealer::on_removed(Time now, const NodeInfo& node) {
  if (std::ranges::count(addresses_, node.front) > 0) return;
  if (addresses_.size() == kAddressesMax) {
    addresses_.erase(addresses_.begin());
    removed_at_.erase(removed_at_.begin());
  }
  addresses_.push_back(node.front);
  removed_at_.push_back(now);
}

void SplitHealer::prune(Time now, const MemberSet& set) {
  for (std::ptrdiff_t i = std::ssize(addresses_) - 1; i >= 0; --i) {
    const auto address = addresses_.begin() + i;
    const auto removed_at = removed_at_.begin() + i;
    const bool member = std::ranges::any_of(
        set.members, [&](const Member& one) { return one.node.front == *address; });
    if (!member && now - *removed_at < kRemembered) continue;
    addresses_.erase(address);
    removed_at_.erase(removed_at);
  }
}

SplitHealer::Verdict SplitHealer::on_answer(Time now, const ClusterSide& ours,
                                            const ClusterSide& theirs) {
  std::erase_if(meetings_, [&](const Meeting& meeting) {
    return meeting.ours != ours || now - meeting.since > kMeetingForgotten;
  });
  if (ours.members.empty() || theirs.members.empty()) return Verdict::undecided;
  // Sides that share a member learn of each other through its gossip.
  if (share_a_member(ours.members, theirs.members)) return Verdict::undecided;
  if (!outranks(theirs, ours)) {
    const bool known = share_a_member(theirs.members, beaten_);
    beaten_ = joined(beaten_.size() < kAddressesMax ? beaten_ : KeySet{}, theirs.members);
    return known ? Verdict::undecided : Verdict::wins;
  }
  const auto met = std::ranges::find(meetings_, theirs, &Meeting::theirs);
  if (met != meetings_.end()) {
    return now - met->since >= kConfirmation ? Verdict::loses : Verdict::undecided;
  }
  if (meetings_.size() == kMeetingsMax) meetings_.erase(meetings_.begin());
  meetings_.push_back({ours, theirs, now});
  return Verdict::undecided;
}

Time SplitHealer::split_since(const std::string& address) const {
  const auto found = std::ranges::find(addresses_, address);
  if (found == addresses_.end()) return removed_at_.empty() ? kNever : removed_at_.back();
  return removed_at_[static_cast<std::size_t>(found - addresses_.begin())];
}

}  // namespace shardbus::downing
