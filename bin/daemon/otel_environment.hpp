// OpenTelemetry's standard variables, as the weakest source of the exporter's settings.
#pragma once

#include "daemon/config.hpp"

namespace shardbusd {

// Platforms set these for every program, so one that cannot be used is only a warning.
void apply_otel_environment(const Environment& environment, Config& config);

}  // namespace shardbusd
