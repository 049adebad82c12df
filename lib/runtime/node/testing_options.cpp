#include "shardbus/node.hpp"
#include "transport/endpoint.hpp"
#include "transport/ip_address.hpp"

namespace shardbus {

Status check_testing(const NodeOptions& options) {
  if (!options.testing.enabled) return {};
  const auto refuse = [](const std::string& why) {
    return Status(Errc::invalid_argument, "a testing node " + why);
  };
  const auto is_real = [](const auto& store) {
    return store.custom != nullptr || (!store.url.empty() && store.url != "memory");
  };
  if (is_real(options.store)) return refuse("keeps its data in memory; remove `store`");
  if (is_real(options.remember))
    return refuse("keeps its data in memory; remove the store of remembered ids");
  if (!options.seeds.empty()) return refuse("joins no cluster; remove `seeds`");
  if (!options.advertise.empty()) return refuse("joins no cluster; remove `advertise`");
  for (const std::string& address : {options.listen, options.peer_listen, options.gossip_listen}) {
    const auto parsed = transport::parse_endpoint(address);
    if (!parsed || parsed->host == "localhost") continue;  // other checks report bad addresses
    if (!transport::is_literal(parsed->host) || !transport::is_loopback(parsed->host))
      return refuse("listens only on loopback, not on " + address + "; use 127.0.0.1");
  }
  return {};
}

}  // namespace shardbus
