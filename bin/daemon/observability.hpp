// The daemon's HTTP endpoint and span exporter, which a build may lack.
#pragma once

#include <memory>
#include <shardbus/node.hpp>
#include <string>

#include "daemon/gateway.hpp"
#include "daemon/options.hpp"

namespace shardbusd {

// Declare it before the node, so that the node's last spans are flushed.
class Observability {
 public:
  Observability();
  ~Observability();
  Observability(const Observability&) = delete;
  Observability& operator=(const Observability&) = delete;

  // Before the node starts: completes `options.node.tracing`.
  shardbus::Status start_exporter(DaemonOptions& options);
  shardbus::Status start_endpoint(const shardbus::Node& node, const DaemonOptions& options,
                                  const GatewayPort& gateway);
  shardbus::Status reload_tls();
  // Reads http_token_file again. After an error the old token stays.
  shardbus::Status reload_token(const DaemonOptions& options);
  // Likewise for http_admin_token_file.
  shardbus::Status load_admin_token(const DaemonOptions& options);
  // Empty without an endpoint.
  [[nodiscard]] const std::string& url() const { return url_; }

 private:
  struct Parts;
  std::unique_ptr<Parts> parts_;
  std::string url_;
};

}  // namespace shardbusd
