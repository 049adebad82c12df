// `GET /v1/$openapi`.
#pragma once

#include "core/access/policy.hpp"
#include "http/gateway/node_asks.hpp"
#include "http/server/exchange.hpp"

namespace shardbus::http {

// Asks the node for the description of each type in turn, and then responds. An error is never
// left out of the document, but ends the request. Threads: the server's.
void answer_openapi(Exchange& exchange, NodeAsks node, std::shared_ptr<const access::Rights> rights,
                    bool has_tokens);

}  // namespace shardbus::http
