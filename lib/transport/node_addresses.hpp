// The three addresses of a node: where it listens, and what it tells others to connect to.
#pragma once

#include <string>

#include "shardbus/options.hpp"
#include "transport/endpoint.hpp"
#include "transport/resolver.hpp"

namespace shardbus::transport {

// Each is "tcp://HOST:PORT".
struct NodeAddresses {
  std::string front;
  std::string peer;
  std::string gossip;
};

// Checks `listen`, `peer_listen`, `gossip_listen` and `advertise` together, without resolving.
// Errors: bad_address or invalid_argument, naming the option. The functions below expect options
// that have passed.
Status check_addresses(const NodeOptions& options);

// What to bind. A host name becomes one of its addresses that this machine has, and blocks for up
// to 10 s. Errors: bad_address.
Result<NodeAddresses> listen_addresses(const NodeOptions& options, Resolver& resolver);
// The same for one further address, which need not have been checked.
Result<Endpoint> listen_address(const std::string& text, Resolver& resolver);

// What others connect to, given the addresses that were bound. Errors: invalid_argument.
Result<NodeAddresses> advertised_addresses(const NodeOptions& options, const NodeAddresses& bound);

// "HOST:PORT" of an advertised address, changed where necessary to be a valid node name.
std::string default_node_name(const std::string& front);

}  // namespace shardbus::transport
