// How this node leaves the cluster in good order.
#pragma once

#include <string>
#include <vector>

#include "base/model/standing.hpp"
#include "runtime/control/control_context.hpp"
#include "runtime/control/directory.hpp"
#include "runtime/control/gossip.hpp"
#include "runtime/control/leadership.hpp"
#include "runtime/control/liveness.hpp"
#include "runtime/control/outbox.hpp"
#include "runtime/control/overlaps.hpp"
#include "runtime/control/own_types.hpp"
#include "runtime/control/progress_0_3.hpp"
#include "runtime/control/roster.hpp"
#include "runtime/control/table_replica.hpp"

namespace shardbus::control {

class Departure {
 public:
  Departure(ControlContext& context, Outbox& outbox, const Directory& directory, Roster& roster,
            const Liveness& liveness, Leadership& leadership, const TableReplica& replica,
            const OwnTypes& own_types, Overlaps& overlaps, const Gossip& gossip);

  void request(const StopNeeds& needs);
  [[nodiscard]] Standing standing() const;
  // What an older coordinator has to hear now.
  std::vector<RegionAnswer> take_progress();
  void proceed();
  void give_up_when_orphaned();
  void leave_as_last();
  [[nodiscard]] std::vector<std::string> only_here() const;

 private:
  [[nodiscard]] bool nobody_else() const;

  ControlContext& context_;
  Outbox& outbox_;
  const Directory& directory_;
  Roster& roster_;
  const Liveness& liveness_;
  Leadership& leadership_;
  const TableReplica& replica_;
  const OwnTypes& own_types_;
  Overlaps& overlaps_;
  const Gossip& gossip_;

  ProgressReports reports_;
};

}  // namespace shardbus::control
