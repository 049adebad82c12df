// Brings the nodes' busy times to the coordinator, while a type is load-aware or the autopilot on.
#pragma once

#include "runtime/control/allocator.hpp"
#include "runtime/control/control_context.hpp"
#include "runtime/control/directory.hpp"
#include "runtime/control/gossip.hpp"
#include "runtime/control/known_types.hpp"
#include "runtime/control/leadership.hpp"
#include "runtime/control/roster.hpp"

namespace shardbus::control {

class LoadReports {
 public:
  LoadReports(const ControlContext& context, Directory& directory, const Roster& roster,
              const Leadership& leadership, const KnownTypes& known, Gossip& gossip,
              Allocator& allocator);

  [[nodiscard]] bool wanted() const;
  void on_own(BusyReport report);
  // A digest that came over a link.
  void on_linked(NodeKey from, const Digest& digest);

 private:
  const ControlContext& context_;
  Directory& directory_;
  const Roster& roster_;
  const Leadership& leadership_;
  const KnownTypes& known_;
  Gossip& gossip_;
  Allocator& allocator_;
};

}  // namespace shardbus::control
