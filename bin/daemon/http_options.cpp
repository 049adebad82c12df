#include "daemon/http_options.hpp"

#include <shardbus/http.hpp>

namespace shardbusd {

std::vector<Option> http_options() {
  using O = DaemonOptions;
  return {
      {"http_listen", [](O& o) -> Field { return &o.http_listen; },
       "Address for metrics, health checks and the console; empty: none.", 0, 256,
       Form::http_address},
      {"otlp_endpoint", [](O& o) -> Field { return &o.otlp_endpoint; },
       "OpenTelemetry collector for spans, as http://HOST:4318; empty: none.", 0, 2048},
      {"otlp_service_name", [](O& o) -> Field { return &o.otlp_service_name; },
       "The service.name of exported spans.", 1, 256},
      {"trace_one_in", [](O& o) -> Field { return &o.trace_one_in; },
       "Start a trace for one in so many messages that have none; 0: never.", 0, 1'000'000'000},
  };
}

std::vector<AddressProblem> check_http_options(const DaemonOptions& options) {
  std::vector<AddressProblem> problems;
  if (options.trace_one_in > 0 && options.otlp_endpoint.empty())
    problems.push_back({"trace_one_in", "needs otlp_endpoint: where the spans go"});
#ifdef SHARDBUS_WITH_HTTP
  if (options.otlp_endpoint.empty()) return problems;
  if (const shardbus::Status valid = shardbus::OtlpExporter::check(options.otlp_endpoint); !valid)
    problems.push_back({"otlp_endpoint", valid.text()});
#else
  const std::string lacks = "this build has no HTTP component; use -D SHARDBUS_WITH_HTTP=ON";
  if (!options.http_listen.empty()) problems.push_back({"http_listen", lacks});
  if (!options.otlp_endpoint.empty()) problems.push_back({"otlp_endpoint", lacks});
#endif
  return problems;
}

}  // namespace shardbusd
