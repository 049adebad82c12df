// The headers of RFC 9110 by which a request chooses its response, or sets a condition.
#pragma once

#include "http/server/exchange.hpp"
#include "shardbus/status.hpp"

namespace shardbus::http {

// Whether `Accept` names an event stream, and does not rate JSON higher.
bool wants_stream(const Exchange& exchange);
bool prefers(const Exchange& exchange, std::string_view preference);
bool has_json_body(const Exchange& exchange);

// These two return false after they have answered the request.
// Nothing here has an entity tag, so a condition on one fails.
bool check_preconditions(Exchange& exchange);
bool check_content_coding(Exchange& exchange);
// The body as it was before its `Content-Encoding`; it may point into `storage`.
// Errors: invalid_argument, too_large.
Result<std::string_view> decoded_body(const Exchange& exchange, std::string_view body,
                                      std::size_t limit, std::string& storage);

}  // namespace shardbus::http
