#include "transport/tcp_relay.hpp"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <algorithm>
#include <cerrno>
#include <cstring>
#include <system_error>
#include <utility>

#include "transport/ip_address.hpp"

namespace shardbus::transport {
namespace {

constexpr int kRelayFlags = SOCK_NONBLOCK | SOCK_CLOEXEC;
constexpr Duration kLongestRetransmission = std::chrono::seconds(120);  // of TCP

void set_tcp_option(int descriptor, int level, int option, int value) {
  (void)setsockopt(descriptor, level, option, &value, sizeof value);
}

// Its connections inherit them. The keep-alive is that of the ZeroMQ sockets.
void set_listener_options(int descriptor) {
  set_tcp_option(descriptor, SOL_SOCKET, SO_REUSEADDR, 1);
  set_tcp_option(descriptor, SOL_SOCKET, SO_RCVBUF, 256 << 10);
  set_tcp_option(descriptor, SOL_SOCKET, SO_KEEPALIVE, 1);
  set_tcp_option(descriptor, IPPROTO_TCP, TCP_KEEPIDLE, 30);
  set_tcp_option(descriptor, IPPROTO_TCP, TCP_KEEPINTVL, 10);
  set_tcp_option(descriptor, IPPROTO_TCP, TCP_KEEPCNT, 3);
  set_tcp_option(descriptor, IPPROTO_TCP, TCP_NODELAY, 1);
}

bool would_block(ssize_t result) {
  return result < 0 && (errno == EAGAIN || errno == EINTR);
}

}  // namespace

TcpRelay::~TcpRelay() {
  if (listener_ >= 0) ::close(listener_);
  for (const auto& [descriptor, connection] : by_descriptor_) ::close(descriptor);
}

Result<Endpoint> TcpRelay::listen(Endpoint endpoint) {
  if (endpoint.host == "*") endpoint.host = "0.0.0.0";
  std::optional<SocketAddress> address = socket_address(endpoint.host, endpoint.port);
  if (!address)
    return Status(Errc::bad_address, endpoint.text() + ": give an IP address, not an interface");
  const auto failure = [&](Errc code) {
    const std::string why = std::generic_category().message(errno);
    return Status(code, endpoint.text() + ": " + why);
  };
  listener_ = ::socket(address->family(), SOCK_STREAM | kRelayFlags, 0);
  if (listener_ < 0) return failure(Errc::exhausted);
  set_listener_options(listener_);
  if (::bind(listener_, address->get(), address->size) != 0 || ::listen(listener_, 1024) != 0 ||
      getsockname(listener_, address->get(), &address->size) != 0)
    return failure(errno == EADDRINUSE ? Errc::address_in_use : Errc::bad_address);
  if (!poller_.add(listener_, os::Interest::input)) return failure(Errc::exhausted);
  sockaddr_in internet{};  // IPv6 has its port at the same offset
  std::memcpy(&internet, address->get(), sizeof internet);
  endpoint.port = ntohs(internet.sin_port);
  return endpoint;
}

std::vector<TcpRelay::Ended> TcpRelay::step(Time now) {
  std::vector<Ended> ended;
  if (listen_again_ <= now && poller_.add(listener_, os::Interest::input)) listen_again_ = kNever;
  if (options_.handshake_bytes > 0) expire_handshakes(now);
  os::Events<64> events;
  const int count = poller_.wait(events, 0);
  for (int i = 0; i < count; ++i) {
    const int descriptor = events.descriptor(i);
    if (descriptor == listener_) accept_some(now, ended);
    const auto found = by_descriptor_.find(descriptor);
    if (found == by_descriptor_.end()) continue;
    Connection& connection = *found->second;
    if (descriptor == connection.outer) {
      pass_in(connection, now);
    } else if (!pass_out(connection)) {
      ended.push_back(remove(connection));
    }
  }
  if (listener_ < 0) finish_silent(now);
  return ended;
}

void TcpRelay::accept_some(Time now, std::vector<Ended>& ended) {
  constexpr int kAtOnce = 16;
  for (int i = 0; i < kAtOnce; ++i) {
    SocketAddress from;
    const int outer = ::accept4(listener_, from.get(), &from.size, kRelayFlags);
    if (would_block(outer)) return;
    if (outer < 0) {  // the listener would stay readable
      listen_again_ = now + std::chrono::milliseconds(100);
      return poller_.remove(listener_);
    }
    const Ended name{next_alias(), from.host()};
    const int inner = connections_.size() < options_.connections ? connect_from(name.alias) : -1;
    if (inner < 0) {
      ::close(outer);
      ended.push_back({name.alias, name.peer, Ending::no_room});
      continue;
    }
    Connection& connection = connections_[name.alias] = {name, outer, inner};
    connection.opened = stepped_for_;
    by_descriptor_[outer] = by_descriptor_[inner] = &connection;
    watch(connection);
    options_.on_opened(name.alias, name.peer);
  }
}

std::string TcpRelay::next_alias() {
  for (;;) {
    const std::uint32_t n = ++aliases_;
    std::string alias = "127." + std::to_string(1 + (n >> 16) % 254) + "." +
                        std::to_string((n >> 8) & 255) + "." + std::to_string(n & 255);
    if (!connections_.contains(alias)) return alias;
  }
}

// Negative if it fails.
int TcpRelay::connect_from(const std::string& alias) const {
  const int inner = ::socket(AF_INET, SOCK_STREAM | kRelayFlags, 0);
  if (inner < 0) return inner;
  set_tcp_option(inner, SOL_SOCKET, SO_SNDBUF, 128 << 10);
  set_tcp_option(inner, IPPROTO_TCP, TCP_NODELAY, 1);
  const SocketAddress from = socket_address(alias).value();
  const SocketAddress to = socket_address("127.0.0.1", options_.inner_port).value();
  if (::bind(inner, from.get(), from.size) == 0 &&
      (::connect(inner, to.get(), to.size) == 0 || errno == EINPROGRESS) &&
      poller_.add(inner, os::Interest::input))
    return inner;
  ::close(inner);
  return -1;
}

// Bytes leave the kernel's buffer only once they are passed on, so a connection needs no buffer.
void TcpRelay::pass_in(Connection& connection, Time now) {
  if (!connection.watched) return;
  const ssize_t got = ::recv(connection.outer, buffer_.data(), buffer_.size(), MSG_PEEK);
  if (would_block(got)) return;
  if (got <= 0) return finish(connection);
  connection.heard = now;
  if (got == std::ssize(buffer_)) connection.may_back_off_until = now + kLongestRetransmission;
  const ssize_t sent =
      ::send(connection.inner, buffer_.data(), static_cast<std::size_t>(got), MSG_NOSIGNAL);
  if (would_block(sent)) {
    connection.blocked = true;
    poller_.change(connection.inner, os::Interest::output);
    return watch(connection);
  }
  if (sent < 0) return finish(connection, Ending::by_listener);
  const auto bytes = static_cast<std::size_t>(sent);
  if (::recv(connection.outer, buffer_.data(), bytes, 0) != sent) return finish(connection);
  connection.since_message += bytes;
  if (connection.since_message > options_.message_bytes) finish(connection, Ending::too_long);
}

// False: the listener has closed it. Only handshakes and heartbeats go this way, so a peer without
// room for them does not read at all.
bool TcpRelay::pass_out(Connection& connection) {
  if (std::exchange(connection.blocked, false)) {
    poller_.change(connection.inner, os::Interest::input);
    watch(connection);
  }
  const ssize_t got = ::recv(connection.inner, buffer_.data(), buffer_.size(), 0);
  if (got <= 0) return would_block(got);
  connection.answered += static_cast<std::size_t>(got);
  // Heartbeats count towards the peer's next message, so it has to reconnect while that still fits.
  connection.answered_since_message += static_cast<std::size_t>(got);
  if (connection.answered_since_message > options_.message_bytes / 4)
    ::shutdown(connection.outer, SHUT_WR);
  const ssize_t sent =
      ::send(connection.outer, buffer_.data(), static_cast<std::size_t>(got), MSG_NOSIGNAL);
  if (would_block(sent) || (sent >= 0 && sent < got)) finish(connection, Ending::by_listener);
  return true;
}

void TcpRelay::finish(Connection& connection, Ending how) {
  if (std::exchange(connection.finished, true)) return;
  connection.name.how = how;
  ::shutdown(connection.inner, SHUT_WR);
  watch(connection);
}

// It leaves the poller altogether, because a reset is reported even without any interest.
void TcpRelay::watch(Connection& connection) {
  const bool wanted = !connection.paused && !connection.blocked && !connection.finished;
  if (std::exchange(connection.watched, wanted) == wanted) return;
  if (!wanted) return poller_.remove(connection.outer);
  if (!poller_.add(connection.outer, os::Interest::input)) finish(connection, Ending::no_room);
}

TcpRelay::Ended TcpRelay::remove(Connection& connection) {
  finish(connection, Ending::by_listener);
  poller_.remove(connection.inner);
  for (const int descriptor : {connection.outer, connection.inner}) {
    by_descriptor_.erase(descriptor);
    ::close(descriptor);
  }
  Ended ended = std::move(connection.name);
  connections_.erase(ended.alias);
  return ended;
}

void TcpRelay::pause(const std::string& alias, bool paused) {
  const auto found = connections_.find(alias);
  if (found == connections_.end()) return;
  found->second.paused = paused;
  watch(found->second);
}

void TcpRelay::cut(const std::string& alias) {
  if (const auto found = connections_.find(alias); found != connections_.end())
    finish(found->second);
}

void TcpRelay::on_message(const std::string& alias) {
  if (const auto found = connections_.find(alias); found != connections_.end())
    found->second.since_message = found->second.answered_since_message = 0;
}

void TcpRelay::wind_down(Time now, Duration patience) {
  if (listener_ < 0) return;
  patience_ = patience;
  poller_.remove(listener_);
  ::close(std::exchange(listener_, -1));
  listen_again_ = kNever;
  for (auto& [alias, connection] : connections_) {
    ::shutdown(connection.outer, SHUT_WR);
    connection.heard = now;
  }
}

void TcpRelay::expire_handshakes(Time now) {
  constexpr Duration kLongestStep = std::chrono::milliseconds(200);
  constexpr Duration kHandshake = std::chrono::seconds(5), kPeriod = std::chrono::seconds(1);
  stepped_for_ += std::min(now - std::exchange(last_step_, now), kLongestStep);
  if (stepped_for_ < next_expiry_) return;
  next_expiry_ = stepped_for_ + kPeriod;
  for (auto& [alias, connection] : connections_) {
    if (connection.answered >= options_.handshake_bytes ||
        stepped_for_ < connection.opened + kHandshake)
      continue;
    ::shutdown(connection.outer, SHUT_WR);  // a late answer would let the peer send in vain
    finish(connection, Ending::by_listener);
  }
}

// A peer that is gone or frozen never closes its side. Nothing that has arrived is left unread.
// One that has had a backlog may be silent only because TCP is backing off.
void TcpRelay::finish_silent(Time now) {
  constexpr Duration kSilence = std::chrono::seconds(1);
  for (auto& [alias, connection] : connections_) {
    const bool may_have_more = now < connection.may_back_off_until;
    if (now - connection.heard >= (may_have_more ? std::max(patience_, kSilence) : kSilence) &&
        would_block(::recv(connection.outer, buffer_.data(), 1, MSG_PEEK)))
      finish(connection, may_have_more ? Ending::given_up : Ending::orderly);
  }
}

}  // namespace shardbus::transport
