// The queries and changes of the console, as JSON.
#pragma once

#include <string>

#include "http/application_data.hpp"
#include "http/node_queries.hpp"
#include "http/server/message.hpp"

namespace shardbus::http {

// `query`: what follows "/api/" in the path.
Response answer_console(const NodeQueries& node, const std::string& query, const Target& request,
                        Access access);

// For a POST. `scripted`: it has a header that a browser sends only for the console's own pages.
Response change_subscription(const NodeQueries& node, const Target& request, Access access,
                             bool scripted);

}  // namespace shardbus::http
