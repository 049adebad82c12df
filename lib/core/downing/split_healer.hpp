// Ends a split brain: decides which of two sides of one cluster gives up when they meet again.
//
// A refused connection can come from a firewall, so a member that was removed as dead may still
// run, and may have removed this node in turn. Nothing in the gossip connects such sides again.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/model/cluster_side.hpp"
#include "base/time.hpp"

namespace shardbus::downing {

// The side that consists of the members of `set` that are in `present`.
ClusterSide side_of(const MemberSet& set, const KeySet& present);

// A total order of disjoint sides: the one with a quorum, then the larger, then the older.
bool outranks(const ClusterSide& one, const ClusterSide& other);

// The sender's side, if `digest` writes off `self` and a majority of `mine` that is in `heard`
// without a quorum of its own. Such a digest rests on false evidence. Otherwise empty.
// A joiner whose admission has not counted is left out, unless the digest shows that it is known.
KeySet mistaken_minority(const Digest& digest, const MemberSet& mine, const KeySet& heard,
                         NodeKey self);

// Whether `theirs` removed `self` under a stamp that `mine` will never give way to. Its holders are
// on another side, although their gossip may still arrive. They may even be the majority, because
// a minority that acts on evidence raises its term.
bool is_rival_set(const MemberSet& theirs, const MemberSet& mine, NodeKey self);

// Remembers where removed members were, and judges what the nodes there answer.
class SplitHealer {
 public:
  static constexpr std::size_t kAddressesMax = 64;
  static constexpr Duration kRemembered = std::chrono::hours(24);
  // Two answers this far apart must agree, so that a side that is changing downs nobody.
  static constexpr Duration kConfirmation = std::chrono::milliseconds(400);

  // `node` was removed without leaving gracefully.
  void on_removed(Time now, const NodeInfo& node);
  // Forgets the addresses of current members and those that have been silent for too long.
  void prune(Time now, const MemberSet& set);
  // The listen addresses to probe, oldest first.
  [[nodiscard]] const std::vector<std::string>& addresses() const { return addresses_; }

  enum class Verdict : std::uint8_t { undecided, wins, loses };
  // `theirs` counts only members heard a moment ago and `ours` all that may be alive, so two sides
  // never both lose on the same facts. `wins` is given once for each other side.
  Verdict on_answer(Time now, const ClusterSide& ours, const ClusterSide& theirs);
  // When the split began, as far as this node saw it.
  [[nodiscard]] Time split_since(const std::string& address) const;

 private:
  struct Meeting {
    ClusterSide ours;
    ClusterSide theirs;
    Time since{};
  };

  std::vector<std::string> addresses_;
  std::vector<Time> removed_at_;  // parallel to addresses_
  std::vector<Meeting> meetings_;
  KeySet beaten_;
};

}  // namespace shardbus::downing
