#include "transport/monitor.hpp"

#include <atomic>
#include <cstring>

namespace shardbus::transport {

Monitor start_monitor(Socket& socket, Socket& reader, int events) {
  static std::atomic<std::uint64_t> monitors{0};
  const std::string name = "inproc://monitor-" + std::to_string(++monitors);
  // zmq::monitor_t keeps its socket private, so it cannot be polled with the others.
  if (zmq_socket_monitor(socket.handle(), name.c_str(), events) != 0) return nullptr;
  (void)try_connect(reader, name);
  return Monitor(socket.handle());
}

bool read_event(Socket& reader, SocketEvent& event) {
  Frame frame;
  if (!try_receive(reader, frame)) return false;
  event = {};
  if (frame.size() >= sizeof event.kind + sizeof event.value) {
    std::memcpy(&event.kind, frame.data(), sizeof event.kind);
    std::memcpy(&event.value, frame.data<char>() + sizeof event.kind, sizeof event.value);
  }
  if (frame.more() && try_receive(reader, frame)) event.endpoint = frame.to_string();
  if (frame.more()) drop_rest(reader);
  return true;
}

Result<MonitoredSocket> MonitoredSocket::open(ZmqContext& context, SocketKind kind, IoThread thread,
                                              std::size_t frame_limit, int events) {
  Result<Socket> socket = open_socket(context, kind, thread, frame_limit);
  if (!socket) return socket.error();
  Result<Socket> reader = open_socket(context, SocketKind::pair, thread, frame_limit);
  if (!reader) return reader.error();
  MonitoredSocket both;
  both.socket_ = std::move(*socket);
  both.events_ = std::move(*reader);
  both.monitor_ = start_monitor(both.socket_, both.events_, events);
  if (both.monitor_ == nullptr) return Status(Errc::exhausted, "cannot open a socket's monitor");
  return both;
}

MonitoredSocket& MonitoredSocket::operator=(MonitoredSocket&& other) noexcept {
  monitor_ = std::move(other.monitor_);  // first, while its socket is open
  events_ = std::move(other.events_);
  socket_ = std::move(other.socket_);
  return *this;
}

}  // namespace shardbus::transport
