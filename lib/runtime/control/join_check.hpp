// Whether a node that asks to join fits this cluster.
#pragma once

#include <string>

#include "runtime/control/connections.hpp"
#include "runtime/control/control_context.hpp"
#include "runtime/control/known_types.hpp"
#include "runtime/control/liveness.hpp"
#include "runtime/control/roster.hpp"
#include "runtime/control/table_replica.hpp"

namespace shardbus::control {

class JoinCheck {
 public:
  JoinCheck(const ControlContext& context, const Roster& roster, const Liveness& liveness,
            const TableReplica& replica, const KnownTypes& known, const Connections& connections);

  [[nodiscard]] JoinRefused check(const JoinRequest& request) const;
  [[nodiscard]] std::string other_settings(const JoinRequest& request) const;

 private:
  [[nodiscard]] JoinRefused check_types(const JoinRequest& request) const;
  [[nodiscard]] std::string check_features(const JoinRequest& request) const;

  const ControlContext& context_;
  const Roster& roster_;
  const Liveness& liveness_;
  const TableReplica& replica_;
  const KnownTypes& known_;
  const Connections& connections_;
};

}  // namespace shardbus::control
