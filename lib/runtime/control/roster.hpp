// The member set as this node knows it, and its own standing in the cluster.
#pragma once

#include <cstdint>
#include <vector>

#include "core/membership/membership.hpp"
#include "runtime/control/control_context.hpp"
#include "runtime/control/directory.hpp"

namespace shardbus::control {

class Roster {
 public:
  Roster(const ControlContext& context, const Directory& directory);

  std::vector<membership::Output> step(const membership::Input& input);
  void note_joined();
  [[nodiscard]] KeySet leaving() const;
  [[nodiscard]] KeySet all_leaving() const;
  [[nodiscard]] std::size_t members_up() const;

  [[nodiscard]] const MemberSet& set() const { return membership_.set(); }
  [[nodiscard]] bool in_set() const { return membership_.in_set(); }
  [[nodiscard]] std::uint64_t cluster_id() const { return cluster_id_; }
  [[nodiscard]] Time joined_at() const { return joined_at_; }
  [[nodiscard]] bool self_leaving() const { return leaving_; }
  [[nodiscard]] const StopNeeds& stop_needs() const { return needs_; }
  [[nodiscard]] const membership::Membership& core() const { return membership_; }
  void enter_cluster(std::uint64_t id) { cluster_id_ = id; }
  void leave(const StopNeeds& needs) {
    leaving_ = true;
    needs_ = needs;
  }

 private:
  const ControlContext& context_;
  const Directory& directory_;

  membership::Membership membership_;
  std::uint64_t cluster_id_ = 0;  // 0: not let in yet
  Time joined_at_ = kNever;
  bool leaving_ = false;
  StopNeeds needs_;
};

}  // namespace shardbus::control
