// What /healthz and /readyz answer.
#pragma once

#include <atomic>
#include <chrono>
#include <string>

#include "http/node_queries.hpp"

namespace shardbus::http {

bool has_coordinator(const Json& status);

// Why a node with this `status` should get no traffic; empty: it should. Unlike `status.ready`,
// moves do not count, because they would take all nodes out of service at once.
std::string why_unready(const Json& status);

// Threads: any.
class Liveness {
 public:
  // Why the process should be restarted; empty: it should not. A restart loses in-memory state, so
  // a node that is merely slow or outside a cluster is alive.
  std::string why_dead(const NodeQueries& node);

 private:
  using Clock = std::chrono::steady_clock;
  std::atomic<Clock::time_point> silent_since_{Clock::time_point::max()};
};

}  // namespace shardbus::http
