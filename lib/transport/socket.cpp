#include "transport/socket.hpp"

#include <cerrno>
#ifdef __SANITIZE_THREAD__
#include <sanitizer/tsan_interface.h>
#endif

#include "transport/endpoint.hpp"
#include "transport/ip_address.hpp"

namespace shardbus::transport {
namespace {

// Runs a cppzmq call, again after EINTR. Returns its errno, or 0.
template <class Call>
int error_of(const Call& call) {
  for (;;) {
    try {
      call();
      return 0;
    } catch (const zmq::error_t& error) {
      if (error.num() != EINTR) return error.num();
    }
  }
}

// Only for IPv6 endpoints: with the option set, ZeroMQ also turns IPv4 ones into IPv6 sockets.
// Each bind or connect keeps the value that it saw.
void select_family(Socket& socket, const std::string& endpoint) {
  socket.set(zmq::sockopt::ipv6, endpoint.starts_with("tcp://["));
}

void set_network_options(Socket& socket, SocketKind kind) {
  namespace option = zmq::sockopt;
  socket.set(option::handshake_ivl, 5000);
  socket.set(option::backlog, 1024);
  socket.set(option::tcp_keepalive, 1);
  socket.set(option::tcp_keepalive_idle, 30);
  socket.set(option::tcp_keepalive_intvl, 10);
  socket.set(option::tcp_keepalive_cnt, 3);
  socket.set(option::tcp_maxrt, 30000);
  set_redial(socket, true);
  socket.set(option::connect_timeout, 5000);
  if (kind == SocketKind::router) {
    socket.set(option::router_mandatory, true);
    socket.set(option::router_handover, false);
    socket.set(option::rcvhwm, 0);  // a finite one re-opens an abort; credit bounds instead
    socket.set(option::sndhwm, 1000);
  } else if (kind == SocketKind::dealer) {
    socket.set(option::immediate, true);
    socket.set(option::rcvhwm, 0);
    socket.set(option::sndhwm, 256);
  } else if (kind == SocketKind::pub || kind == SocketKind::xpub) {
    socket.set(option::rcvhwm, 0);  // as for a ROUTER
  }
}

Sent send_with_weight(Socket& socket, std::string_view bytes, const QueuedBytes& queued,
                      std::size_t weight, zmq::send_flags flags) {
  struct Counted {
    std::string bytes;
    QueuedBytes queued;
    std::size_t weight;
  };
  const auto release = [](void* /*data*/, void* hint) {  // on any thread
#ifdef __SANITIZE_THREAD__  // it cannot see the fences of libzmq's queue
    __tsan_acquire(hint);
#endif
    const std::unique_ptr<Counted> counted(static_cast<Counted*>(hint));
    *counted->queued -= counted->weight;
  };
  auto counted = std::make_unique<Counted>(Counted{std::string(bytes), queued, weight});
  bool taken = false;
  Frame frame(counted->bytes.data(), bytes.size(), release, counted.get());
  Counted* const handed = counted.release();
  *handed->queued += weight;
#ifdef __SANITIZE_THREAD__
  __tsan_release(handed);
#endif
  const int error =
      error_of([&] { taken = socket.send(frame, flags | zmq::send_flags::dontwait).has_value(); });
  if (error != 0) return Sent::gone;
  return taken ? Sent::yes : Sent::full;
}

}  // namespace

Result<Socket> open_socket(ZmqContext& context, SocketKind kind, IoThread thread,
                           std::size_t frame_limit) {
  try {
    Socket socket = context.make_socket(kind);
    socket.set(zmq::sockopt::linger, 0);
    socket.set(zmq::sockopt::maxmsgsize, static_cast<std::int64_t>(frame_limit));
    socket.set(zmq::sockopt::affinity, std::uint64_t{thread == IoThread::data ? 1U : 2U});
    if (kind != SocketKind::pair) set_network_options(socket, kind);
    return socket;
  } catch (const zmq::error_t& error) {
    return Status(Errc::exhausted, std::string("cannot open a socket: ") + error.what());
  }
}

// Both options are set, because libzmq 4.3.5 caps the interval at any maximum but 0, while 4.3.4
// ignores a maximum below the interval. An interval of -1 does not serve: the connection's end
// then removes the endpoint asynchronously, which can hit the connect that follows.
void set_redial(Socket& socket, bool redial) {
  constexpr int kWeekMs = 7 * 86'400'000;
  socket.set(zmq::sockopt::reconnect_ivl, redial ? 100 : kWeekMs);
  socket.set(zmq::sockopt::reconnect_ivl_max, redial ? 2000 : 0);
}

Status try_bind(Socket& socket, const std::string& endpoint) {
  const int error = error_of([&] {
    select_family(socket, endpoint);
    socket.bind(endpoint);
  });
  if (error == 0) return {};
  if (error == EADDRINUSE) return {Errc::address_in_use, endpoint};
  if (error == ENODEV || error == EADDRNOTAVAIL)
    return {Errc::bad_address, endpoint + ": is not an address of this machine"};
  return {Errc::bad_address, endpoint + ": " + zmq_strerror(error)};
}

Status try_connect(Socket& socket, const std::string& endpoint) {
  if (endpoint.starts_with("tcp://")) {
    const Result<Endpoint> parsed = parse_endpoint(endpoint);
    if (!parsed || !is_literal(parsed->host))
      return {Errc::bad_address, endpoint + ": is not a literal IP address and port"};
  }
  const int error = error_of([&] {
    select_family(socket, endpoint);
    socket.connect(endpoint);
  });
  if (error == 0) return {};
  return {Errc::bad_address, endpoint + ": " + zmq_strerror(error)};
}

bool try_disconnect(Socket& socket, const std::string& endpoint) {
  return error_of([&] { socket.disconnect(endpoint); }) == 0;
}

Sent try_send(Socket& socket, std::string_view bytes, bool more) {
  const auto flags =
      zmq::send_flags::dontwait | (more ? zmq::send_flags::sndmore : zmq::send_flags::none);
  bool taken = false;
  const int error = error_of([&] { taken = socket.send(zmq::buffer(bytes), flags).has_value(); });
  if (error != 0) return Sent::gone;
  return taken ? Sent::yes : Sent::full;
}

Sent try_send_counted(Socket& socket, std::string_view bytes, const QueuedBytes& queued) {
  return send_with_weight(socket, bytes, queued, bytes.size(), zmq::send_flags::none);
}

Sent try_begin_counted(Socket& socket, std::string_view bytes, const QueuedBytes& queued) {
  return send_with_weight(socket, bytes, queued, 1, zmq::send_flags::sndmore);
}

bool try_receive(Socket& socket, Frame& frame) {
  bool received = false;
  error_of([&] { received = socket.recv(frame, zmq::recv_flags::dontwait).has_value(); });
  return received;
}

std::size_t drop_rest(Socket& socket) {
  std::size_t dropped = 0;
  Frame frame;
  do {
    if (!try_receive(socket, frame)) return dropped;
    ++dropped;
  } while (frame.more());
  return dropped;
}

bool has_input(const Socket& socket) {
  int events = 0;
  error_of([&] { events = socket.get(zmq::sockopt::events); });
  return (events & ZMQ_POLLIN) != 0;
}

int descriptor_of(const Socket& socket) {
  return socket ? socket.get(zmq::sockopt::fd) : -1;
}

}  // namespace shardbus::transport
