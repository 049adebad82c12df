// The daemon's HTTP gateway, which a build may lack: its options, and the running one.
#pragma once

#include <memory>
#include <shardbus/gateway.hpp>
#include <vector>

#include "daemon/address_checks.hpp"
#include "daemon/options.hpp"

namespace shardbusd {

std::vector<Option> gateway_options();
// Reads the files that the options name.
std::vector<AddressProblem> check_gateway_options(const DaemonOptions& options);

// Without gateway_listen, all of these do nothing, except that `leave` has the node leave.
class GatewayPort {
 public:
  shardbus::Status start(const shardbus::Node& node, const DaemonOptions& options);
  shardbus::Status reload_access();
  shardbus::Status reload_tls();
  shardbus::Status leave(shardbus::Node& node, shardbus::milliseconds deadline);
  [[nodiscard]] const std::shared_ptr<shardbus::Gateway>& running() const { return gateway_; }
  [[nodiscard]] const std::string& url() const { return url_; }

 private:
  std::shared_ptr<shardbus::Gateway> gateway_;
  std::string url_;
};

}  // namespace shardbusd
