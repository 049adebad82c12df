// What SIGHUP does.
#pragma once

#include <shardbus/node.hpp>

#include "daemon/audit_log.hpp"
#include "daemon/observability.hpp"
#include "daemon/options.hpp"

namespace shardbusd {

// Reopens the audit log (null: there is none), and reads the token, TLS and access files again. A
// part that fails keeps its old state and does not hold back the others. Ends with
// `daemon.reloaded`.
void reload(const DaemonOptions& options, shardbus::Node& node, Observability& observability,
            GatewayPort& gateway, AuditLog* audit);

}  // namespace shardbusd
