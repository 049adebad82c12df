// The part of /metrics that describes workers, and what waits for them.
#pragma once

#include "http/metrics_page.hpp"

namespace shardbus::http {

// `report` is the reply to `workers`, and `types` that key of the reply to `metrics`.
void add_workers(MetricsPage& page, const Json& report, const Json& types);

}  // namespace shardbus::http
