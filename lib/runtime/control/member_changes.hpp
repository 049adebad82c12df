// Decides on the member set while this node may, and draws the consequences of each new one.
#pragma once

#include <vector>

#include "runtime/control/allocator.hpp"
#include "runtime/control/connections.hpp"
#include "runtime/control/control_context.hpp"
#include "runtime/control/directory.hpp"
#include "runtime/control/gossip.hpp"
#include "runtime/control/join_desk.hpp"
#include "runtime/control/leadership.hpp"
#include "runtime/control/liveness.hpp"
#include "runtime/control/outbox.hpp"
#include "runtime/control/overlaps.hpp"
#include "runtime/control/resolver.hpp"
#include "runtime/control/roster.hpp"
#include "runtime/control/strict_guard.hpp"
#include "runtime/control/table_replica.hpp"

namespace shardbus::control {

class MemberChanges {
 public:
  MemberChanges(ControlContext& context, Outbox& outbox, Directory& directory, Roster& roster,
                Liveness& liveness, const Leadership& leadership, const TableReplica& replica,
                Overlaps& overlaps, Gossip& gossip, const Connections& connections,
                const JoinDesk& desk, const Resolver& resolver, StrictGuard& strict,
                const Allocator& allocator);

  void found_cluster();
  void sync();
  void carry_out(const std::vector<membership::Output>& outputs);
  bool decide();

 private:
  void forget_strangers();
  membership::Wishes wishes();

  ControlContext& context_;
  Outbox& outbox_;
  Directory& directory_;
  Roster& roster_;
  Liveness& liveness_;
  const Leadership& leadership_;
  const TableReplica& replica_;
  Overlaps& overlaps_;
  Gossip& gossip_;
  const Connections& connections_;
  const JoinDesk& desk_;
  const Resolver& resolver_;
  StrictGuard& strict_;
  const Allocator& allocator_;
};

}  // namespace shardbus::control
