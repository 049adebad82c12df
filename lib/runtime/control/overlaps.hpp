// Tells for how long shards may have had two owners, when this node loses all of its own.
#pragma once

#include <cstdint>
#include <string>

#include "runtime/control/control_context.hpp"
#include "runtime/control/known_types.hpp"
#include "runtime/control/liveness.hpp"
#include "runtime/control/outbox.hpp"
#include "runtime/control/table_replica.hpp"

namespace shardbus::control {

class Overlaps {
 public:
  Overlaps(const ControlContext& context, Outbox& outbox, Liveness& liveness,
           const TableReplica& replica, const KnownTypes& known);

  void report(const std::string& why);
  // Another side of this cluster has run beside this one since `since`.
  void report_outranked(Time since, const std::string& reason);

 private:
  [[nodiscard]] std::uint64_t own_available_shards() const;

  const ControlContext& context_;
  Outbox& outbox_;
  Liveness& liveness_;
  const TableReplica& replica_;
  const KnownTypes& known_;
};

}  // namespace shardbus::control
