// Translates a query of views between its URL and JSON, and the `query` method of `$node`.
#pragma once

#include "http/server/message.hpp"
#include "shardbus/status.hpp"

namespace shardbus::http {

// Errors: invalid_argument (names the parameter).
Result<std::string> pack_query(std::string_view type, const Target& target);
// Errors: decode_failed.
Result<std::string> page_to_json(std::string_view payload);

}  // namespace shardbus::http
