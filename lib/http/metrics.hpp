// The content of /metrics. lib/docs/observe/monitoring.md lists the names.
#pragma once

#include <optional>
#include <string>

#include "http/node_queries.hpp"
#include "shardbus/http.hpp"

namespace shardbus::http {

// Errors: those of an ask to this node.
Result<std::string> scrape(const NodeQueries& node, const std::optional<OtlpExporter>& exporter,
                           const std::function<GatewayStats()>& gateway);

}  // namespace shardbus::http
