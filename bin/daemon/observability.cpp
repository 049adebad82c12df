#include "daemon/observability.hpp"

#include <sys/stat.h>

#include <optional>
#include <shardbus/http.hpp>

#include "common/address.hpp"
#include "daemon/token_file.hpp"

namespace shardbusd {

#ifdef SHARDBUS_WITH_HTTP

namespace {

// Empty without a path. `option` is the one that gave it.
shardbus::Result<std::string> load_token(const DaemonOptions& options, const std::string& option,
                                         const std::string& path) {
  if (path.empty()) return std::string();
  if (struct stat info{}; ::stat(path.c_str(), &info) == 0 && (info.st_mode & S_IROTH) != 0) {
    options.node.log(shardbus::LogLevel::warn, "security.key_readable",
                     option + " " + path + " is readable by all users; run chmod 600 on it");
  }
  return read_token_file(path);
}

// `url` has the address that was bound, not a name.
bool is_loopback_url(const std::string& url) {
  const auto address = shardbus_tools::parse_address(url.substr(url.find("//") + 2));
  return address && (address->host.starts_with("127.") || address->host == "::1" ||
                     address->host.starts_with("::ffff:127."));
}

}  // namespace

struct Observability::Parts {
  std::optional<shardbus::OtlpExporter> exporter;
  std::optional<shardbus::HttpEndpoint> endpoint;
};

shardbus::Status Observability::start_exporter(DaemonOptions& options) {
  if (options.otlp.endpoint.empty()) return {};
  options.otlp.log = options.node.log;
  auto exporter = shardbus::OtlpExporter::start(options.otlp, options.otlp_resource);
  if (!exporter) return exporter.error();
  parts_->exporter = *exporter;
  options.node.tracing = {exporter->sink(),
                          options.trace_one_in == 0 ? 0.0 : 1.0 / options.trace_one_in};
  return {};
}

shardbus::Status Observability::start_endpoint(const shardbus::Node& node,
                                               const DaemonOptions& options,
                                               const GatewayPort& gateway) {
  if (options.http_listen.empty()) return {};
  const auto token = load_token(options, "http_token_file", options.http_token_file);
  if (!token) return token.error();
  shardbus::HttpOptions http{options.http_listen, parts_->exporter, *token, options.http_tls};
  if (gateway.running()) http.gateway = [running = gateway.running()] { return running->stats(); };
  auto endpoint = shardbus::HttpEndpoint::start(node, std::move(http));
  if (!endpoint) return endpoint.error();
  url_ = endpoint->url();
  endpoint->allow_changes(options.http_allow_changes);
  parts_->endpoint = std::move(*endpoint);
  if (shardbus::Status loaded = load_admin_token(options); !loaded) return loaded;
  options.node.log(shardbus::LogLevel::info, "http.started", "url=" + url_);
  if (token->empty() && !is_loopback_url(url_)) {
    options.node.log(
        shardbus::LogLevel::warn, "security.http_open",
        "anyone who reaches " + url_ + " can read metrics and entity ids; set http_token_file");
  }
  return {};
}

shardbus::Status Observability::reload_token(const DaemonOptions& options) {
  if (!parts_->endpoint || options.http_token_file.empty()) return {};
  const auto token = load_token(options, "http_token_file", options.http_token_file);
  return token ? parts_->endpoint->set_token(*token) : token.error();
}

shardbus::Status Observability::load_admin_token(const DaemonOptions& options) {
  if (!parts_->endpoint || options.http_admin_token_file.empty()) return {};
  const auto token = load_token(options, "http_admin_token_file", options.http_admin_token_file);
  return token ? parts_->endpoint->set_admin_token(*token) : token.error();
}

shardbus::Status Observability::reload_tls() {
  return parts_->endpoint ? parts_->endpoint->reload_tls() : shardbus::Status();
}

#else  // the configuration has refused both

struct Observability::Parts {};

shardbus::Status Observability::start_exporter(DaemonOptions& /*options*/) {
  return {};
}

shardbus::Status Observability::start_endpoint(const shardbus::Node& /*node*/,
                                               const DaemonOptions& /*options*/,
                                               const GatewayPort& /*gateway*/) {
  return {};
}

shardbus::Status Observability::reload_tls() {
  return {};
}

shardbus::Status Observability::reload_token(const DaemonOptions& /*options*/) {
  return {};
}

shardbus::Status Observability::load_admin_token(const DaemonOptions& /*options*/) {
  return {};
}

#endif

Observability::Observability() : parts_(std::make_unique<Parts>()) {}
Observability::~Observability() = default;

}  // namespace shardbusd
