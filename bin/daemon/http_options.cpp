#include "daemon/http_options.hpp"

#include <shardbus/http.hpp>

namespace shardbusd {

std::vector<Option> http_options() {
  using O = DaemonOptions;
  return {
      {"http_listen", [](O& o) -> Field { return &o.http_listen; },
       "Address for metrics, health checks and the console; empty: none.", 0, 256,
       Form::http_address},
      {"http_tls_certificate", [](O& o) -> Field { return &o.http_tls.certificate; },
       "PEM certificate chain for http_listen; empty: no TLS.", 0, 4096, Form::file},
      {"http_tls_key", [](O& o) -> Field { return &o.http_tls.key; },
       "PEM key of http_tls_certificate.", 0, 4096, Form::file},
      {"otlp_endpoint", [](O& o) -> Field { return &o.otlp.endpoint; },
       "OpenTelemetry collector for spans, as http://HOST:4318; empty: none.", 0, 2048},
      {"otlp_service_name", [](O& o) -> Field { return &o.otlp.service_name; },
       "The service.name of exported spans.", 1, 256},
      {"trace_one_in", [](O& o) -> Field { return &o.trace_one_in; },
       "Start a trace for one in so many messages that have none; 0: never.", 0, 1'000'000'000},
  };
}

std::vector<AddressProblem> check_http_options(const DaemonOptions& options) {
  std::vector<AddressProblem> problems;
  if (options.trace_one_in > 0 && options.otlp.endpoint.empty())
    problems.push_back({"trace_one_in", "needs otlp_endpoint: where the spans go"});
#ifdef SHARDBUS_WITH_HTTP
  if (options.otlp.endpoint.empty()) return problems;
  if (const shardbus::Status valid = shardbus::OtlpExporter::check(options.otlp.endpoint); !valid)
    problems.push_back({"otlp_endpoint", valid.text()});
#else
  const std::string lacks = "this build has no HTTP component; use -D SHARDBUS_WITH_HTTP=ON";
  if (!options.http_listen.empty()) problems.push_back({"http_listen", lacks});
  if (!options.otlp.endpoint.empty()) problems.push_back({"otlp_endpoint", lacks});
  if (!options.gateway.listen.empty()) problems.push_back({"gateway_listen", lacks});
#endif
  return problems;
}

}  // namespace shardbusd
