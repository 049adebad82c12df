#include "daemon/gateway.hpp"

#include <filesystem>
#include <shardbus/node.hpp>
#include <sstream>

namespace shardbusd {

std::vector<Option> gateway_options() {
  using O = DaemonOptions;
  constexpr std::uint64_t kPathMax = 4096;
  constexpr std::uint64_t kHourMs = 3'600'000;
  return {
      {"gateway_listen", [](O& o) -> Field { return &o.gateway.listen; },
       "Address for calls, watches and queries over HTTP; empty: none.", 0, 256,
       Form::http_address},
      {"gateway_access_file", [](O& o) -> Field { return &o.gateway.access_file; },
       "Tokens and rights of the gateway's clients; empty: access_file.", 0, kPathMax, Form::file},
      {"gateway_origin", [](O& o) -> Field { return &o.gateway.origins; },
       "Origins of other web pages that may call the gateway, as https://HOST.", 1, 300},
      {"gateway_files", [](O& o) -> Field { return &o.gateway.files; },
       "Folder that the gateway serves to everyone; empty: none.", 0, kPathMax},
      {"gateway_tls_certificate", [](O& o) -> Field { return &o.gateway.tls.certificate; },
       "PEM certificate chain of the gateway; empty: no TLS.", 0, kPathMax, Form::file},
      {"gateway_tls_key", [](O& o) -> Field { return &o.gateway.tls.key; },
       "PEM key of gateway_tls_certificate.", 0, kPathMax, Form::file},
      {"gateway_max_connections", [](O& o) -> Field { return &o.gateway.max_connections; },
       "Connections of the gateway, including event streams.", 1, 1U << 20},
      {"gateway_max_body_bytes", [](O& o) -> Field { return &o.gateway.max_body_bytes; },
       "Largest body of a request to the gateway.", 1, 1U << 24},
      {"gateway_max_buffered_bytes", [](O& o) -> Field { return &o.gateway.max_buffered_bytes; },
       "Bodies, replies and events that the gateway buffers in all.", 1, 1ULL << 40},
      {"gateway_call_timeout", [](O& o) -> Field { return &o.gateway.call_timeout; },
       "How long the gateway waits for a reply.", 1, kHourMs},
      {"gateway_request_timeout", [](O& o) -> Field { return &o.gateway.request_timeout; },
       "How long a request to the gateway may take to arrive.", 100, kHourMs},
      {"gateway_idle_timeout", [](O& o) -> Field { return &o.gateway.idle_timeout; },
       "How long the gateway keeps a client that neither sends nor reads.", 100, kHourMs},
      {"gateway_linger", [](O& o) -> Field { return &o.deployment.linger; },
       "How long a stopping gateway waits for a request on its idle connections.", 1, kHourMs},
      {"gateway_trusted_proxy", [](O& o) -> Field { return &o.deployment.trusted_proxies; },
       "Addresses or networks of proxies whose X-Forwarded headers the gateway believes.", 1, 64},
      {"gateway_withhold_errors", [](O& o) -> Field { return &o.deployment.withhold_errors; },
       "Log the text of every 500 instead of sending it, as for a defined type."},
  };
}

#ifdef SHARDBUS_WITH_HTTP

namespace {

shardbus::GatewayOptions effective_gateway(const DaemonOptions& options) {
  shardbus::GatewayOptions gateway = options.gateway;
  if (gateway.access_file.empty()) gateway.access_file = options.node.security.access_file;
  gateway.client_rate = options.node.limits.client_rate;
  gateway.max_memory_bytes = options.node.limits.max_memory_bytes;
  gateway.log = options.node.log;
  return gateway;
}

// As `--gateway-files .` easily would.
void check_published(const DaemonOptions& options, std::vector<AddressProblem>& problems) {
  namespace fs = std::filesystem;
  std::error_code error;
  const std::string root = (fs::canonical(options.gateway.files, error) / "").string();
  if (error) return;
  const std::string& store = options.node.store.url;
  for (const std::string& secret :
       {options.node.security.node_key, options.http_token_file, options.http_admin_token_file,
        options.http_tls.key, options.audit_log,
        store.starts_with("sqlite:") ? store.substr(7) : ""}) {
    if (!secret.empty() &&
        fs::weakly_canonical(fs::absolute(secret, error), error).string().starts_with(root))
      problems.push_back({"gateway_files", "would publish " + secret + "; move that elsewhere"});
  }
}

}  // namespace

std::vector<AddressProblem> check_gateway_options(const DaemonOptions& options) {
  std::vector<AddressProblem> problems;
  const shardbus::GatewayOptions gateway = effective_gateway(options);
  if (gateway.listen.empty()) return problems;
  if (gateway.access_file.empty() && !options.node.security.node_key.empty())
    return {{"gateway_listen", "needs access_file with tokens on a node with node_key"}};
  check_published(options, problems);
  const shardbus::Status checked = shardbus::Gateway::check(gateway, options.deployment);
  if (checked) return problems;
  std::string field(checked.cause());
  std::istringstream lines(checked.text().substr((field + ": ").size()));
  if (field == "origins") field = "origin";
  if (field == "trusted_proxies") field = "trusted_proxy";
  if (field == "tls") field = "tls_certificate";
  // The faults of access_file are reported under its own name.
  if (field == "access_file" && options.gateway.access_file.empty()) return problems;
  for (std::string line; std::getline(lines, line);)
    problems.push_back(
        {"gateway_" + field, line + (field == "listen" ? "; set gateway_access_file" : "")});
  return problems;
}

shardbus::Status GatewayPort::start(const shardbus::Node& node, const DaemonOptions& options) {
  if (options.gateway.listen.empty()) return {};
  auto started = shardbus::Gateway::start(node, effective_gateway(options), options.deployment);
  if (!started) return started.error();
  gateway_ = std::make_shared<shardbus::Gateway>(std::move(*started));
  url_ = gateway_->url();
  options.node.log(shardbus::LogLevel::info, "gateway.started", "url=" + url_);
  return {};
}

shardbus::Status GatewayPort::reload_access() {
  return gateway_ ? gateway_->reload_access() : shardbus::Status();
}

shardbus::Status GatewayPort::reload_tls() {
  return gateway_ ? gateway_->reload_tls() : shardbus::Status();
}

shardbus::Status GatewayPort::leave(shardbus::Node& node, shardbus::milliseconds deadline) {
  return gateway_ ? gateway_->leave(node, deadline) : node.leave(deadline);
}

#else  // check_http_options refuses gateway_listen

std::vector<AddressProblem> check_gateway_options(const DaemonOptions& /*options*/) {
  return {};
}

shardbus::Status GatewayPort::start(const shardbus::Node& /*node*/,
                                    const DaemonOptions& /*options*/) {
  return {};
}

shardbus::Status GatewayPort::reload_access() {
  return {};
}

shardbus::Status GatewayPort::reload_tls() {
  return {};
}

shardbus::Status GatewayPort::leave(shardbus::Node& node, shardbus::milliseconds deadline) {
  return node.leave(deadline);
}

#endif

}  // namespace shardbusd
