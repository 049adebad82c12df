// Errors as problem details (RFC 9457).
#pragma once

#include "http/server/server.hpp"
#include "shardbus/gateway.hpp"

namespace shardbus::http {

Response problem(int status, const Status& error, std::string_view error_id = {});
// For an error of the node, with the HTTP status that fits it.
Response problem(const Status& error);
Response problem(Refusal refusal, const GatewayOptions& limits);
Response reply_does_not_fit();
// `allowed`: the value of the Allow header.
Response wrong_method(const std::string& allowed);

}  // namespace shardbus::http
