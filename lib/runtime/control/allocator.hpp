// Runs the coordinator while this node decides, and passes commands and answers between it and the
// regions.
#pragma once

#include <string>
#include <vector>

#include "core/coordinator/coordinator.hpp"
#include "runtime/control/control_context.hpp"
#include "runtime/control/directory.hpp"
#include "runtime/control/known_types.hpp"
#include "runtime/control/leadership.hpp"
#include "runtime/control/liveness.hpp"
#include "runtime/control/outbox.hpp"
#include "runtime/control/own_types.hpp"
#include "runtime/control/roster.hpp"
#include "runtime/control/strict_guard.hpp"
#include "runtime/control/table_replica.hpp"

namespace shardbus::control {

class Allocator {
 public:
  Allocator(ControlContext& context, Outbox& outbox, Directory& directory, const Roster& roster,
            const Liveness& liveness, Leadership& leadership, TableReplica& replica,
            const OwnTypes& own_types, const KnownTypes& known, StrictGuard& strict);

  void decide();
  coordinator::Ordered order(const coordinator::Order& order);
  void command(NodeKey from, Term term, ControlMessage message);
  void on_answer(NodeKey from, const RegionAnswer& answer);
  void on_answer(NodeKey from, const PartitionAnswer& answer);
  void on_stored_maps(const std::vector<TypeMap>& types);
  void on_report(NodeKey from, const RegionReport& report);
  void on_busy(coordinator::Busy busy);
  [[nodiscard]] std::string held_back() const;

  [[nodiscard]] const coordinator::Coordinator& core() const { return coordinator_; }

 private:
  template <class Answer>
  void pass_to_coordinator(NodeKey from, const Answer& answer);
  void carry_out(std::vector<coordinator::Output> outputs);
  [[nodiscard]] coordinator::View coordinator_view() const;
  void note_held_back();

  ControlContext& context_;
  Outbox& outbox_;
  Directory& directory_;
  const Roster& roster_;
  const Liveness& liveness_;
  Leadership& leadership_;
  TableReplica& replica_;
  const OwnTypes& own_types_;
  const KnownTypes& known_;
  StrictGuard& strict_;

  coordinator::Coordinator coordinator_;
  std::string held_back_;  // told last, by this node as coordinator
};

}  // namespace shardbus::control
