// Proofs that an incarnation has ended, and what follows from them.
#pragma once

#include <string>

#include "runtime/control/connections.hpp"
#include "runtime/control/control_context.hpp"
#include "runtime/control/directory.hpp"
#include "runtime/control/gossip.hpp"
#include "runtime/control/liveness.hpp"
#include "runtime/control/outbox.hpp"
#include "runtime/control/roster.hpp"
#include "runtime/control/table_replica.hpp"

namespace shardbus::control {

// What a node's message shows of its place in this cluster.
struct Credentials {
  bool admitted = false;    // the others have taken it for a member
  bool up_to_date = false;  // its member set is this node's, or a later one
};

class Deaths {
 public:
  Deaths(ControlContext& context, Outbox& outbox, const Directory& directory, const Roster& roster,
         Liveness& liveness, TableReplica& replica, Gossip& gossip, Connections& connections);

  void learn(NodeKey node, const std::string& why);
  // As `learn`, but on the word of an operator or another member, which may be wrong.
  void believe(NodeKey node, const std::string& why);
  bool note_incarnation(const NodeInfo& node, Credentials shown);
  void down_by_name(const std::string& name, const std::string& actor);

 private:
  ControlContext& context_;
  Outbox& outbox_;
  const Directory& directory_;
  const Roster& roster_;
  Liveness& liveness_;
  TableReplica& replica_;
  Gossip& gossip_;
  Connections& connections_;
};

}  // namespace shardbus::control
