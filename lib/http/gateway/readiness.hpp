// The health check of a load balancer, on the gateway's own port.
#pragma once

#include "http/gateway/node_asks.hpp"
#include "http/server/exchange.hpp"

namespace shardbus::http {

// It needs no token, so it says only whether the node is ready, and all requests that arrive
// meanwhile share one ask. Threads: the server's.
class Readiness {
 public:
  explicit Readiness(NodeAsks node) : node_(std::move(node)) {}

  void answer(Exchange& exchange, bool closing);

 private:
  NodeAsks node_;
  std::vector<std::weak_ptr<Exchange>> waiting_;
  bool asking_ = false;
};

}  // namespace shardbus::http
