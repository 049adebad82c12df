// Lets the server sleep while a TLS client is silent in the middle of its handshake.
#pragma once

#include <set>

#include "http/server/connection.hpp"
#include "os/poller.hpp"

namespace shardbus::http {

// libmicrohttpd keeps such a connection on its list of ready ones, and so would never wait. This
// suspends it until its socket is ready. Threads: the server's, between runs of libmicrohttpd.
class Handshakes {
 public:
  // It has input when `resume_ready` has something to do.
  [[nodiscard]] int descriptor() const { return sockets_.descriptor(); }
  void begin(Connection& connection) { running_.insert(&connection); }
  // For a connection that is cut or closed. It is no longer suspended afterwards.
  void end(Connection& connection);
  void suspend_stalled();
  void resume_ready();

 private:
  void resume(Connection& connection);

  std::set<Connection*> running_, suspended_;
  os::Poller sockets_;
};

}  // namespace shardbus::http
