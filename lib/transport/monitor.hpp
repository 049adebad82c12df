// ZeroMQ's reports on the connections of a socket.
//
// An I/O thread blocks on a monitor that nobody reads, or whose reader has been closed. So a reader
// is drained regularly, and its monitor is stopped first.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "transport/socket.hpp"

namespace shardbus::transport {

struct SocketEvent {
  [[nodiscard]] bool is_failed_handshake() const { return (kind & kFailedHandshakes) != 0; }
  static constexpr int kFailedHandshakes = ZMQ_EVENT_HANDSHAKE_FAILED_NO_DETAIL |
                                           ZMQ_EVENT_HANDSHAKE_FAILED_PROTOCOL |
                                           ZMQ_EVENT_HANDSHAKE_FAILED_AUTH;
  static constexpr int kHandshakes = ZMQ_EVENT_HANDSHAKE_SUCCEEDED | kFailedHandshakes;

  std::uint16_t kind = 0;
  std::uint32_t value = 0;  // a descriptor, or the code of a failure
  std::string endpoint{};
};

struct StopMonitor {
  void operator()(void* socket) const { zmq_socket_monitor(socket, nullptr, 0); }
};
// Stops the monitor when it ends, which must be before its socket is closed.
using Monitor = std::unique_ptr<void, StopMonitor>;

// `reader`: a new PAIR socket.
[[nodiscard]] Monitor start_monitor(Socket& socket, Socket& reader, int events);
// False: nothing there.
bool read_event(Socket& reader, SocketEvent& event);

// A connecting socket together with its monitor.
class MonitoredSocket {
 public:
  // Errors: exhausted.
  static Result<MonitoredSocket> open(ZmqContext& context, SocketKind kind, IoThread thread,
                                      std::size_t frame_limit, int events);
  MonitoredSocket() = default;
  MonitoredSocket(MonitoredSocket&&) noexcept = default;
  MonitoredSocket& operator=(MonitoredSocket&& other) noexcept;
  ~MonitoredSocket() = default;

  [[nodiscard]] Socket& socket() { return socket_; }
  [[nodiscard]] const Socket& socket() const { return socket_; }
  [[nodiscard]] const Socket& events() const { return events_; }
  bool read(SocketEvent& event) { return read_event(events_, event); }
  void close() { *this = MonitoredSocket(); }

 private:
  Socket socket_;
  Socket events_;
  Monitor monitor_;
};

}  // namespace shardbus::transport
