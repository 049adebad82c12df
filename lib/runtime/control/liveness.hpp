// Which members are heard, silent, taken for gone or proven dead.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "base/model/cluster_side.hpp"
#include "core/failure/failure.hpp"
#include "runtime/control/control_context.hpp"
#include "runtime/control/outbox.hpp"
#include "runtime/control/roster.hpp"

namespace shardbus::control {

struct Unheard {
  KeySet unreachable;
  // And who was not heard to count this node: who has just joined has missed nobody yet, but
  // nobody may rely on it to reach one that does not know of it, and so does not listen to it.
  KeySet told;
};

class Liveness {
 public:
  Liveness(ControlContext& context, Outbox& outbox, const Roster& roster);

  // Only the first step at a new time can find an own pause, so every batch begins with this one.
  void tick(const std::function<void(Duration)>& paused);
  void step(const failure::Input& input);
  void heard(NodeKey member);
  // The coordinator has heard every member since then.
  void vouched(Time at);
  void note_counting(const Digest& digest);
  void watch_members();
  const Unheard& unheard();
  void presume(const KeySet& gone);
  // How long ago this node itself has heard the member; the maximum if it never has.
  [[nodiscard]] Duration silence_of(NodeKey member) const;
  // Whether the last list that is known of the member has this node in it.
  [[nodiscard]] bool is_counted_by(NodeKey member) const { return contains(counted_by_, member); }
  [[nodiscard]] KeySet staying() const;
  [[nodiscard]] ClusterSide heard_side() const;
  [[nodiscard]] ClusterSide possible_side() const;
  void report_overlap(std::uint64_t shards, const std::string& why);

  [[nodiscard]] const failure::Detector& detector() const { return detector_; }
  [[nodiscard]] const KeySet& dead() const { return dead_; }
  [[nodiscard]] const KeySet& presumed() const { return presumed_; }
  bool add_dead(NodeKey node) { return insert(dead_, node); }  // false: known before
  // Those of the dead for which this node has only the word of an operator or another member.
  [[nodiscard]] const KeySet& unproven() const { return unproven_; }
  void add_unproven(NodeKey node) { insert(unproven_, node); }
  bool prove(NodeKey node) { return erase(unproven_, node); }  // false: it was not unproven

 private:
  void note(const std::vector<failure::Output>& outputs);
  [[nodiscard]] Time majority_heard_at() const;

  ControlContext& context_;
  Outbox& outbox_;
  const Roster& roster_;

  failure::Detector detector_;
  std::map<NodeKey, Time> heard_at_;  // of members, when their last digest came
  Time vouched_at_{};
  KeySet counted_by_;  // whose digests had this node in their set
  KeySet dead_;        // proven dead, while they take part in the set
  KeySet unproven_;
  KeySet presumed_;  // by downing: taken for gone
  Unheard unheard_;
};

}  // namespace shardbus::control
