#include "http/server/graceful_close.hpp"

#include <fcntl.h>
#include <poll.h>

#include "http/server/server.hpp"
#include "os/tcp_state.hpp"

namespace shardbus::http {

namespace {

bool is_readable(int socket) {
  pollfd polled{socket, POLLIN, 0};
  return ::poll(&polled, 1, 0) > 0;
}

}  // namespace

void GracefulClose::begin(Clock::time_point linger_limit) {
  if (begun()) return;
  stage_ = Stage::receiving;
  linger_limit_ = linger_limit;
  linger_until_ = std::min(server_.now() + server_.options().linger, linger_limit_);
  refuses_newcomers_ = os::refuse_new_connections(server_.listener_.socket.get());
  for (const Server::Closing& one : server_.closing_) await_delivery(one.socket.get());
}

// A proxy's pool empties by one connection with each request.
void GracefulClose::on_request() {
  if (server_.now() < linger_until_)
    linger_until_ = std::min(server_.now() + server_.options().linger, linger_limit_);
}

// The kernel would go on sending after the exit, but a container's network ends with its process.
void GracefulClose::await_delivery(int socket) {
  if (begun() && os::has_undelivered_data(socket))
    undelivered_.emplace_back(::fcntl(socket, F_DUPFD_CLOEXEC, 0));
}

void GracefulClose::step() {
  const bool lingers = server_.now() < linger_until_;
  if (server_.is_listening()) close_listener(lingers);
  bool receiving = server_.is_listening();
  for (Connection& one : server_.connections_) receiving |= !one.cut && wind_down(one, lingers);
  std::erase_if(undelivered_, [](const auto& one) { return !os::has_undelivered_data(one.get()); });
  if (receiving) return;
  if (std::exchange(stage_, Stage::responding) == Stage::receiving) received_.set_value();
  if (server_.connections_.empty() && undelivered_.empty()) stage_ = Stage::done;
}

// A connection passes from its handshake to the accept queue, so they are checked in that order.
void GracefulClose::close_listener(bool lingers) {
  constexpr milliseconds kHandshakeCheckInterval{50};  // it reads a table of all sockets
  const int listener = server_.listener_.socket.get();
  if (refuses_newcomers_ && lingers) {
    if (server_.now() < next_handshake_check_) return;
    next_handshake_check_ = server_.now() + kHandshakeCheckInterval;
    if (os::has_open_handshakes(listener)) return;
  }
  if (!is_readable(listener)) server_.close_listener();
}

bool GracefulClose::wind_down(Connection& connection, bool lingers) {
  if (Exchange* const exchange = connection.exchange.get()) {
    if (exchange->is_arriving()) return true;
    // A new stream gets its first value if that comes soon.
    if (exchange->is_streaming() || !lingers) exchange->end_stream();
    return lingers && (exchange->awaits_event() || connection.reusable);
  }
  if (lingers || is_readable(connection.socket) || os::client_sent_last(connection.socket))
    return true;
  if (connection.owed_response) await_delivery(connection.socket);
  server_.cut(connection);
  return false;
}

std::size_t GracefulClose::end() {
  if (std::exchange(stage_, Stage::done) < Stage::responding) received_.set_value();
  return std::exchange(undelivered_, {}).size();
}

}  // namespace shardbus::http
