#include "daemon/reload.hpp"

#include <string>

namespace shardbusd {

void reload(const DaemonOptions& options, shardbus::Node& node, Observability& observability,
            GatewayPort& gateway, AuditLog* audit) {
  using shardbus::LogLevel;
  const shardbus::LogSink& log = options.node.log;
  std::string failed;
  const auto note = [&](const std::string& key) { failed += (failed.empty() ? "" : ",") + key; };
  const auto report = [&](const std::string& key, const shardbus::Status& status) {
    if (status) return;
    note(key);
    log(LogLevel::error, "security.reload_failed",
        key + ": " + status.text() + " (the previous one stays in use)");
  };
  // First, so that the record of this reload is in the new file.
  if (audit != nullptr) report("audit_log", audit->open());
  report("http_token_file", observability.reload_token(options));
  report("http_admin_token_file", observability.load_admin_token(options));
  report("http_tls_certificate", observability.reload_tls());
  report("gateway_tls_certificate", gateway.reload_tls());
  report("gateway_access_file", gateway.reload_access());
  if (!node.reload_access()) note("access_file");  // the node logs why
  log(failed.empty() ? LogLevel::info : LogLevel::warn, "daemon.reloaded",
      "failed=" + (failed.empty() ? "none" : failed));
}

}  // namespace shardbusd
