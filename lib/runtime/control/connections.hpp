// To whom this node keeps connections, and who has gone for good.
#pragma once

#include <map>

#include "base/model/gone_nodes.hpp"
#include "runtime/control/control_context.hpp"
#include "runtime/control/directory.hpp"
#include "runtime/control/liveness.hpp"
#include "runtime/control/outbox.hpp"
#include "runtime/control/roster.hpp"

namespace shardbus::control {

class Connections {
 public:
  Connections(const ControlContext& context, Outbox& outbox, const Directory& directory,
              const Roster& roster, const Liveness& liveness);

  // Also of who came and died between two looks: the table may still name it.
  void note_dead(NodeKey node);
  void sync(KeySet wanted);

  [[nodiscard]] bool connected(NodeKey node) const { return connected_.contains(node); }
  [[nodiscard]] bool gone(NodeKey node) const { return gone_.contains(node); }

 private:
  [[nodiscard]] bool was_admitted(NodeKey key) const;
  [[nodiscard]] Parting parting(NodeKey key, bool member) const;
  void note_gone(NodeKey key);

  const ControlContext& context_;
  Outbox& outbox_;
  const Directory& directory_;
  const Roster& roster_;
  const Liveness& liveness_;

  std::map<NodeKey, bool> connected_;  // wanted connections; whether it was ever a member
  GoneNodes gone_;                     // former members: an incarnation never comes back
};

}  // namespace shardbus::control
