// Audit records of administrative asks, made on the node where an ask enters the cluster: only
// that one knows who asks.
#pragma once

#include "runtime/asks/ask_table.hpp"

namespace shardbus::runtime {

// Records the request, and changes `origin` so that the answer is recorded on its way back.
void audit_request(DataContext& context, Sessions& sessions, const wire::Message& message,
                   AskOrigin& origin);
void audit_denial(DataContext& context, const FrontSession& session, const wire::Message& message);

}  // namespace shardbus::runtime
