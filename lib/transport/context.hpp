// The ZeroMQ context of one node or client.
#pragma once

#include <optional>
#include <zmq.hpp>

#include "transport/keyring.hpp"
#include "transport/resolver.hpp"

namespace shardbus::transport {

// A ZeroMQ context with one I/O thread for data and one for control. Closing it waits for its
// sockets, which must be closed before.
class ZmqContext {
 public:
  // Does not throw when the process has no descriptor left: open_socket then reports `exhausted`.
  ZmqContext();
  // Throws zmq::error_t.
  [[nodiscard]] zmq::socket_t make_socket(zmq::socket_type type);
  // Thread id of the I/O thread that serves data sockets; 0 where it cannot be told.
  [[nodiscard]] int data_thread();
  // For all sockets of this context. ZeroMQ would resolve names on its I/O threads, where one slow
  // lookup stalls every connection.
  [[nodiscard]] Resolver& resolver() { return resolver_; }
  [[nodiscard]] Keyring& keyring() { return keyring_; }

 private:
  std::optional<zmq::context_t> context_;
  Resolver resolver_;
  Keyring keyring_;
  int number_ = 0;  // in the names of its threads
};

}  // namespace shardbus::transport
