// Applies the downing policy: which side goes on after a split, and whom it removes.
#pragma once

#include <vector>

#include "core/downing/downing.hpp"
#include "runtime/control/control_context.hpp"
#include "runtime/control/directory.hpp"
#include "runtime/control/leadership.hpp"
#include "runtime/control/liveness.hpp"
#include "runtime/control/outbox.hpp"
#include "runtime/control/overlaps.hpp"
#include "runtime/control/roster.hpp"

namespace shardbus::control {

class Resolver {
 public:
  Resolver(ControlContext& context, Outbox& outbox, const Directory& directory,
           const Roster& roster, Liveness& liveness, Leadership& leadership, Overlaps& overlaps);

  void feed();
  void own_pause(Duration late);
  void carry_out(const std::vector<downing::Output>& outputs);

  [[nodiscard]] const downing::Downing& core() const { return downing_; }
  [[nodiscard]] const KeySet& to_remove() const { return to_remove_; }

 private:
  void warn_of_members();

  ControlContext& context_;
  Outbox& outbox_;
  const Directory& directory_;
  const Roster& roster_;
  Liveness& liveness_;
  Leadership& leadership_;
  Overlaps& overlaps_;

  downing::Downing downing_;
  KeySet to_remove_;
  bool warned_of_members_ = false;  // too many for static-quorum
};

}  // namespace shardbus::control
