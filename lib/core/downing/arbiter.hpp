// lease-majority: decides a split through one record in the shared store.
//
// The record lists the incarnations that are out of the cluster. A member that is not listed may
// take the lease and add those it cannot hear, so the first side to write wins. The lease only
// orders the writers. The result is in the record, which does not expire: a loser cannot win later,
// and the winner needs no database to stay the winner.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/model/cluster_side.hpp"
#include "base/model/keys.hpp"
#include "base/time.hpp"

namespace shardbus::downing {

// This node's side of a split, as `Downing` sees it.
struct Side {
  KeySet ours;
  KeySet gone;             // empty: there is no split
  bool may_write = false;  // this node is up and not leaving
  Time claim_at = kNever;  // when it may list `gone`
  Duration patience{};     // how long it stays in a split without an answer from the store
};

struct Record {
  std::vector<NodeKey> losers;  // oldest first
  KeySet winners;               // the side of the last writer
  friend bool operator==(const Record&, const Record&) = default;
};

// A member that has to go; it may be this node.
struct Exclusion {
  NodeKey node;
  std::string reason;
};

// Serves one incarnation, with one store call at a time.
class Arbiter {
 public:
  // Far more than can be removed before a loser reads the record or runs out of patience.
  static constexpr std::size_t kLosersMax = 1024;
  static constexpr Duration kIdlePoll = std::chrono::seconds(2);
  static constexpr Duration kSplitPoll = std::chrono::milliseconds(100);
  // Lets the losers read the record and stop before their shards are reassigned.
  static constexpr Duration kGrace = std::chrono::milliseconds(400);

  enum class Call : std::uint8_t { none, read, acquire, release };
  struct Actions {
    Call call = Call::none;
    std::optional<Record> write{};  // with `release`, in the same transaction
    std::vector<Exclusion> exclusions{};
  };
  struct Answer {
    enum class Kind : std::uint8_t { failed, record, granted, refused, released };
    Kind kind = Kind::failed;
    Record record{};
  };

  explicit Arbiter(NodeKey self) : self_(self) {}

  // `answer`: to the last call, once.
  Actions step(Time now, const MemberSet& set, const Side& side,
               const std::optional<Answer>& answer);
  // Another side of this cluster has answered. Nodes that joined the losers late can outlive them
  // without being listed, so the stronger side lists the other.
  void on_meeting(const ClusterSide& ours, const ClusterSide& theirs);
  [[nodiscard]] Time next_deadline() const { return deadline_; }

 private:
  void note_departures(const MemberSet& set);
  Actions on_answer(Time now, const MemberSet& set, const Side& side, const Answer& answer);
  Actions on_record(Time now, const MemberSet& set, const Side& side, Record record);
  [[nodiscard]] bool has_lost(const Side& side, const Record& record) const;
  Actions give_up(std::string reason);
  bool due(Time now, Time when);

  NodeKey self_;
  KeySet admitted_;
  // Removed without a claim, for example by an operator. They may be alive, so they are listed too.
  KeySet departed_;
  std::map<NodeKey, Time> exclude_at_;  // members that the record lists
  Time split_since_ = kNever;
  Time answered_at_{};
  Time called_at_{};
  Time deadline_ = kNever;
  bool calling_ = false;
  bool holds_lease_ = false;
  bool out_ = false;
};

}  // namespace shardbus::downing
