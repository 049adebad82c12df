// Proofs that an incarnation has ended, and what follows from them.
#pragma once

#include <cstdint>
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
  bool admitted = false;           // the others have taken it for a member
  const MemberSet* set = nullptr;  // its version, which may be brief; null: it is no member yet
};

enum class Identity : std::uint8_t {
  current,
  refused,     // an earlier incarnation, or a second node of one name
  needs_list,  // which would show whether it was admitted after the known incarnation
};

class Deaths {
 public:
  Deaths(ControlContext& context, Outbox& outbox, const Directory& directory, const Roster& roster,
         Liveness& liveness, TableReplica& replica, Gossip& gossip, Connections& connections);

  void learn(NodeKey node, const std::string& why);
  // As `learn`, but on the word of an operator or another member, which may be wrong.
  void believe(NodeKey node, const std::string& why);
  Identity note_incarnation(const NodeInfo& node, Credentials shown);
  void down_by_name(const std::string& name, const std::string& actor);

 private:
  [[nodiscard]] Identity order_of(const NodeInfo& node, const MemberSet* theirs,
                                  const NodeInfo& known) const;
  [[nodiscard]] bool is_heard(NodeKey node) const;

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
