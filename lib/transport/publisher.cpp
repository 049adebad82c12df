#include "transport/publisher.hpp"

#include <utility>

#include "transport/curve.hpp"

namespace shardbus::transport {

Result<Publisher> Publisher::bind(ZmqContext& context, const std::string& endpoint, Guard* guard) {
  // Subscribers send only subscriptions and the commands of their handshake.
  constexpr std::size_t kSubscriptionMax = 1024;
  Result<Socket> socket =
      open_socket(context, guard == nullptr ? SocketKind::pub : SocketKind::xpub, IoThread::control,
                  kSubscriptionMax);
  if (!socket) return socket.error();
  Publisher publisher;
  publisher.socket_ = std::move(*socket);
  publisher.guard_ = guard;
  if (guard != nullptr) {
    publisher.socket_.set(zmq::sockopt::xpub_verbose, true);
    Result<Monitor> monitor = guard->protect(publisher.socket_, Port::gossip);
    if (!monitor) return monitor.error();
    publisher.monitor_ = std::move(*monitor);
  }
  if (Status bound = try_bind(publisher.socket_, endpoint); !bound) return bound;
  publisher.endpoint_ = publisher.socket_.get(zmq::sockopt::last_endpoint);
  if (guard != nullptr) guard->listening(Port::gossip, publisher.endpoint_);
  return publisher;
}

void Publisher::service() {
  constexpr int kSubscriptionsAtOnce = 4096;  // a flood must not stop the gossip
  if (!has_input(socket_)) return;
  Frame frame;
  for (int i = 0; i < kSubscriptionsAtOnce && try_receive(socket_, frame); ++i) {
    const Accepted accepted = Accepted::at(zmq_msg_get(frame.handle(), ZMQ_SRCFD), endpoint_);
    if (accepted.descriptor < 0) continue;
    Subscriber& subscriber = subscribers_[accepted.descriptor];
    const std::string_view key = guard_->keyed() ? sender_key(frame) : std::string_view();
    if (subscriber.accepted != accepted) guard_->on_first_message(accepted, key);
    subscriber = {accepted, std::string(key)};
    // The topics of nodes have one byte at most. Longer ones would take memory in libzmq.
    if (!guard_->admits(Port::gossip, key) || frame.size() > 2) accepted.cut();
  }
}

void Publisher::close_revoked() {
  service();
  for (const auto& [descriptor, subscriber] : subscribers_) {
    if (!guard_->admits(Port::gossip, subscriber.key)) subscriber.accepted.cut();
  }
}

}  // namespace shardbus::transport
