#include "transport/pull_socket.hpp"

#include <poll.h>

#include "transport/curve.hpp"
#include "transport/now.hpp"

namespace shardbus::transport {

Result<std::unique_ptr<PullSocket>> PullSocket::bind(ZmqContext& context, const Endpoint& endpoint,
                                                     Guard* guard, std::size_t connections) {
  Result<Socket> socket = open_socket(context, SocketKind::pull, IoThread::data, kFrameBytesMax);
  if (!socket) return socket.error();
  auto pull = std::make_unique<PullSocket>();
  pull->socket_ = std::move(*socket);
  pull->socket_.set(zmq::sockopt::rcvhwm, 0);  // the relay bounds what it gets
  pull->socket_.set(zmq::sockopt::rcvbuf, 128 << 10);
  pull->socket_.set(zmq::sockopt::handshake_ivl, 0);  // its time would run during a pause
  pull->guard_ = guard;
  if (guard != nullptr) {
    Result<Monitor> monitor = guard->protect(pull->socket_, Port::pull);
    if (!monitor) return monitor.error();
    pull->monitor_ = std::move(*monitor);
  }
  if (Status bound = try_bind(pull->socket_, "tcp://127.0.0.1:0"); !bound) return bound;
  pull->inner_endpoint_ = pull->socket_.get(zmq::sockopt::last_endpoint);
  if (guard != nullptr) guard->listening(Port::pull, pull->inner_endpoint_);
  const auto on_opened = [&self = *pull](const std::string& alias, const std::string& peer) {
    self.pushers_[alias] = {alias, peer};
    if (self.guard_ != nullptr) self.guard_->note_alias(alias, peer);
  };
  // ZMTP's greeting, CURVE's WELCOME, and an ERROR. A sender writes no message before a READY,
  // which is longer than that. Without keys, anybody may hold a connection anyway.
  constexpr std::size_t kWithoutReady = 64 + 170 + 12;
  pull->relay_ = std::make_unique<TcpRelay>(TcpRelay::Options{
      parse_endpoint(pull->inner_endpoint_).value().port, connections, 2 * kFrameBytesMax,
      guard != nullptr && guard->keyed() ? kWithoutReady + 1 : 0, on_opened});
  const Result<Endpoint> bound = pull->relay_->listen(endpoint);
  if (!bound) return bound.error();
  pull->endpoint_ = bound->text();
  return pull;
}

void PullSocket::receive(PullHandler& handler, const os::Wakeup& wakeup, int timeout_ms,
                         bool reads) {
  std::array<pollfd, 3> items{{{wakeup.descriptor(), POLLIN, 0},
                               {descriptor_of(socket_), POLLIN, 0},
                               {reads ? relay_->descriptor() : -1, POLLIN, 0}}};
  if (!has_input(socket_)) poll(items.data(), items.size(), timeout_ms);
  if (items[0].revents != 0) wakeup.clear();
  std::vector<TcpRelay::Ended> ended;
  if (reads) ended = relay_->step(now());
  while (receive_message(handler)) continue;
  for (const TcpRelay::Ended& connection : ended) {
    pushers_.erase(connection.alias);
    handler.on_ended(connection);
  }
}

bool PullSocket::receive_message(PullHandler& handler) {
  Frame frame;
  if (!try_receive(socket_, frame)) return false;
  const char* const alias = zmq_msg_gets(frame.handle(), "Peer-Address");
  const auto found = pushers_.find(std::string_view(alias == nullptr ? "" : alias));
  if (found == pushers_.end()) {  // a program of this machine has gone around the relay
    const Accepted stranger = Accepted::at(zmq_msg_get(frame.handle(), ZMQ_SRCFD), inner_endpoint_);
    if (!pushers_.contains(stranger.peer())) stranger.cut();
    if (frame.more()) drop_rest(socket_);
    return true;
  }
  Pusher& from = found->second;
  if (guard_ != nullptr && guard_->keyed()) from.key = sender_key(frame);
  PullHandler::Frames frames;
  std::size_t count = 0;
  do {
    if (count < frames.size()) frames[count] = frame.to_string();
    ++count;
  } while (frame.more() && try_receive(socket_, frame));
  relay_->on_message(from.alias);
  handler.on_message(from, std::move(frames), count);
  return true;
}

}  // namespace shardbus::transport
