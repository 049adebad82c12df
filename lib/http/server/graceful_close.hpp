// Closes a server without failing a request.
#pragma once

#include <future>
#include <vector>

#include "http/server/connection.hpp"
#include "http/server/listener.hpp"

namespace shardbus::http {

class Server;

// New connections are refused, and each open one ends with a response that announces that. HTTP/1.1
// cannot close an idle connection without racing its client's next request, which a proxy would
// not repeat. So those are closed only after no request has come for ServerOptions::linger.
//
// Threads: the server's; `wait_received` on any.
class GracefulClose {
 public:
  explicit GracefulClose(Server& server) : server_(server) {}

  // Idle connections are closed at `linger_limit` at the latest.
  void begin(Clock::time_point linger_limit);
  [[nodiscard]] bool begun() const { return stage_ != Stage::serving; }
  [[nodiscard]] bool done() const { return stage_ == Stage::done; }
  void on_request();
  // Keeps the socket of a connection that ends, until the client has all of its response.
  void await_delivery(int socket);
  // After each round of I/O.
  void step();
  // The server ends. Returns the number of responses that were written but not delivered.
  std::size_t end();

  // Returns once every request has been passed to its handler and no other can come.
  void wait_received(Clock::time_point limit) const { (void)all_received_.wait_until(limit); }

 private:
  enum class Stage : std::uint8_t { serving, receiving, responding, done };

  void close_listener(bool lingers);
  // True: the connection may still bring a request.
  bool wind_down(Connection& connection, bool lingers);

  Server& server_;
  Stage stage_ = Stage::serving;
  bool refuses_newcomers_ = false;
  Clock::time_point linger_until_{}, linger_limit_{}, next_handshake_check_{};
  std::vector<Descriptor> undelivered_;
  std::promise<void> received_;
  const std::shared_future<void> all_received_ = received_.get_future();
};

}  // namespace shardbus::http
