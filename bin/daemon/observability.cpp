#include "daemon/observability.hpp"

#include <optional>
#include <shardbus/http.hpp>

namespace shardbusd {

#ifdef SHARDBUS_WITH_HTTP

struct Observability::Parts {
  std::optional<shardbus::OtlpExporter> exporter;
  std::optional<shardbus::HttpEndpoint> endpoint;
};

shardbus::Status Observability::start_exporter(DaemonOptions& options) {
  if (options.otlp_endpoint.empty()) return {};
  auto exporter = shardbus::OtlpExporter::start(
      {options.otlp_endpoint, options.otlp_service_name, options.node.log});
  if (!exporter) return exporter.error();
  parts_->exporter = *exporter;
  options.node.tracing = {exporter->sink(),
                          options.trace_one_in == 0 ? 0.0 : 1.0 / options.trace_one_in};
  return {};
}

shardbus::Status Observability::start_endpoint(const shardbus::Node& node,
                                               const DaemonOptions& options) {
  if (options.http_listen.empty()) return {};
  auto endpoint = shardbus::HttpEndpoint::start(node, {options.http_listen, parts_->exporter});
  if (!endpoint) return endpoint.error();
  url_ = endpoint->url();
  parts_->endpoint = std::move(*endpoint);
  options.node.log(shardbus::LogLevel::info, "http.started", "url=" + url_);
  return {};
}

#else  // the configuration has refused both

struct Observability::Parts {};

shardbus::Status Observability::start_exporter(DaemonOptions& /*options*/) {
  return {};
}

shardbus::Status Observability::start_endpoint(const shardbus::Node& /*node*/,
                                               const DaemonOptions& /*options*/) {
  return {};
}

#endif

Observability::Observability() : parts_(std::make_unique<Parts>()) {}
Observability::~Observability() = default;

}  // namespace shardbusd
