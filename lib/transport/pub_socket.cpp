#include "transport/pub_socket.hpp"

#include <poll.h>
#include <algorithm>

#include "transport/curve.hpp"

namespace shardbus::transport {
namespace {

constexpr std::size_t kUnreadBytesMax = std::size_t{64} << 20;
// For each subscriber. ZeroMQ drops further ones.
constexpr std::size_t kUnreadMessagesMax = 65536;

// Subscribers share the bytes of a message, but each has its three frames in a queue of its own.
std::size_t messages_for(std::size_t subscribers) {
  constexpr std::size_t kQueuesBytes = std::size_t{256} << 20, kFewest = 4096;
  const std::size_t each = 3 * sizeof(zmq_msg_t) * std::max<std::size_t>(subscribers, 1);
  return std::max(kQueuesBytes / each, kFewest);
}

}  // namespace

Status PubSocket::bind(ZmqContext& context, const std::string& endpoint, Guard* guard,
                       std::size_t connections) {
  // Subscribers send only subscriptions and the commands of their handshake.
  constexpr std::size_t kInputFrameMax = 1024;
  Result<Socket> socket = open_socket(context, SocketKind::xpub, IoThread::data, kInputFrameMax);
  if (!socket) return socket.error();
  socket_ = std::move(*socket);
  socket_.set(zmq::sockopt::xpub_verbose, true);
  socket_.set(zmq::sockopt::sndhwm, static_cast<int>(kUnreadMessagesMax));
  guard_ = guard;
  connections_ = connections;
  if (guard != nullptr) {
    Result<Monitor> monitor = guard->protect(socket_, Port::pub);
    if (!monitor) return monitor.error();
    monitor_ = std::move(*monitor);
  }
  if (Status bound = try_bind(socket_, endpoint); !bound) return bound;
  endpoint_ = socket_.get(zmq::sockopt::last_endpoint);
  if (guard != nullptr) guard->listening(Port::pub, endpoint_);
  return {};
}

void PubSocket::send(std::string_view topic, std::string_view header, std::string_view body) {
  constexpr std::size_t kCountedFrom = 256;  // their number bounds the smaller ones
  (void)(window_ == SIZE_MAX ? try_send(socket_, topic, true)
                             : try_begin_counted(socket_, topic, messages_));
  (void)try_send(socket_, header, true);
  (void)(body.size() < kCountedFrom ? try_send(socket_, body)
                                    : try_send_counted(socket_, body, queued_));
}

bool PubSocket::has_room() const {
  return *queued_ < kUnreadBytesMax && *messages_ < window_;
}

PubSocket::News PubSocket::service(Time now) {
  read_subscriptions();
  const std::size_t for_all = messages_for(subscribers_.size());
  const bool fills = *queued_ >= kUnreadBytesMax / 2 || *messages_ >= for_all / 2;
  if (now - looked_ >= milliseconds(fills ? 100 : 1000)) look_at_connections(now);
  if (for_all >= kUnreadMessagesMax) {
    window_ = SIZE_MAX;
  } else if (window_ == SIZE_MAX) {
    window_ = for_all;
  }
  return std::exchange(news_, {});
}

void PubSocket::read_subscriptions() {
  constexpr int kAtOnce = 4096;
  // libzmq keeps each byte of a subscription in about 30 bytes.
  constexpr std::size_t kSentBytesMax = std::size_t{1} << 20;
  Frame frame;
  for (int i = 0; i < kAtOnce && try_receive(socket_, frame); ++i) {
    const Accepted accepted = Accepted::at(zmq_msg_get(frame.handle(), ZMQ_SRCFD), endpoint_);
    if (accepted.descriptor < 0) continue;
    Subscriber& subscriber = subscribers_[accepted.descriptor];
    const bool is_new = subscriber.accepted != accepted;
    if (is_new) subscriber = {accepted};
    if (guard_ != nullptr) {
      if (guard_->keyed()) subscriber.key = sender_key(frame);
      if (is_new) guard_->on_first_message(accepted, subscriber.key);
      check_key(subscriber);
    }
    if (is_new && subscribers_.size() > connections_)
      cut(subscriber, "the port has " + std::to_string(connections_) + " already; raise sessions");
    subscriber.sent_bytes += frame.size() + 1;
    if (subscriber.sent_bytes > kSentBytesMax)
      cut(subscriber, "it has sent 1 MiB of subscriptions; subscribe to a prefix instead");
    news_.subscribed = true;
  }
}

// ZeroMQ does not say whose queue holds the memory, but that one's connection is full too. A
// message is freed only when all who hold it have gone, so each further look cuts twice as many.
void PubSocket::look_at_connections(Time now) {
  looked_ = now;
  std::erase_if(subscribers_, [](const auto& entry) { return entry.second.accepted.ended(); });
  std::vector<Subscriber*> slow;
  std::size_t full = 0;
  for (auto& [descriptor, one] : subscribers_) {
    pollfd room{descriptor, POLLOUT, 0};
    one.full_since = poll(&room, 1, 0) == 0 ? std::min(one.full_since, now) : kNever;
    if (one.full_since != kNever) ++full;
    if (one.full_since < now && !one.is_cut) slow.push_back(&one);
  }
  // Until the next look, any subscriber may fall behind.
  const std::size_t held = *messages_, step = messages_for(subscribers_.size());
  if (window_ != SIZE_MAX) window_ = full == 0 ? step : std::min(messages_for(full), held + step);
  if (slow.empty() || (queued_bytes() < kUnreadBytesMax && held < messages_for(full))) {
    next_cuts_ = 1;
    return;
  }
  std::ranges::sort(slow, {}, &Subscriber::full_since);
  slow.resize(std::min(slow.size(), next_cuts_));
  next_cuts_ = 2 * slow.size();
  const std::string unread = queued_bytes() >= kUnreadBytesMax ? "64 MiB of" : std::to_string(held);
  for (Subscriber* const one : slow)
    cut(*one, unread + " events are unread; read faster, or follow the entities instead");
}

void PubSocket::cut(Subscriber& subscriber, const std::string& why) {
  if (std::exchange(subscriber.is_cut, true) || subscriber.accepted.ended()) return;
  news_.cuts.push_back("address=" + subscriber.accepted.peer() + " reason=" + why);
  subscriber.accepted.cut();
}

void PubSocket::check_key(Subscriber& subscriber) {
  if (!guard_->admits(Port::pub, subscriber.key))
    cut(subscriber, "its key may no longer follow every pub_type");
}

void PubSocket::close_revoked() {
  if (guard_ == nullptr) return;
  read_subscriptions();
  for (auto& [descriptor, subscriber] : subscribers_) check_key(subscriber);
}

void PubSocket::close(milliseconds linger) {
  monitor_.reset();
  if (socket_) socket_.set(zmq::sockopt::linger, static_cast<int>(linger.count()));
  socket_.close();
  subscribers_.clear();
}

}  // namespace shardbus::transport
