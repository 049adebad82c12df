// Spans as an OTLP ExportTraceServiceRequest.
#pragma once

#include <span>
#include <string>

#include "shardbus/tracing.hpp"

namespace shardbus::http {

std::string encode_otlp(const std::string& service_name, std::span<const TraceSpan> spans);

}  // namespace shardbus::http
