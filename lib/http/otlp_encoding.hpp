// Spans as an OTLP ExportTraceServiceRequest.
#pragma once

#include <map>
#include <span>
#include <string>

#include "shardbus/tracing.hpp"

namespace shardbus::http {

using OtlpResource = std::map<std::string, std::string>;

std::string encode_otlp(const OtlpResource& given, std::span<const TraceSpan> spans);

}  // namespace shardbus::http
