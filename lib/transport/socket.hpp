// Socket options shared by all of shardbus, and cppzmq's exceptions as return values: they must not
// leave a poller's thread. No call here blocks, and each is safe on a closed socket.
//
// Threads: one at a time per socket, with a full fence between them.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <zmq.hpp>

#include "shardbus/status.hpp"
#include "transport/context.hpp"

namespace shardbus::transport {

using Socket = zmq::socket_t;
using SocketKind = zmq::socket_type;
using Frame = zmq::message_t;

enum class IoThread : std::uint8_t { data, control };
enum class Sent : std::uint8_t { yes, full, gone };

// The socket has no ZMTP heartbeats (they can abort the process), LINGER 0, TCP keep-alive and a
// limit of `frame_limit` bytes per frame. Errors: exhausted (no descriptor or socket left).
Result<Socket> open_socket(ZmqContext& context, SocketKind kind, IoThread thread,
                           std::size_t frame_limit);

// Whether ZeroMQ by itself retries the connections that are made from now on; it does by default.
// If not, it still reports each failure, and the owner must disconnect.
void set_redial(Socket& socket, bool redial);

// Errors: address_in_use, bad_address (both name the endpoint).
Status try_bind(Socket& socket, const std::string& endpoint);
// Refuses host names; see AddressPicker.
Status try_connect(Socket& socket, const std::string& endpoint);
// False: the socket was not connected there.
bool try_disconnect(Socket& socket, const std::string& endpoint);

// `more`: another frame of the same message follows.
Sent try_send(Socket& socket, std::string_view bytes, bool more = false);
// Adds the frame's size to `queued` until ZeroMQ has written or discarded it.
using QueuedBytes = std::shared_ptr<std::atomic<std::size_t>>;
Sent try_send_counted(Socket& socket, std::string_view bytes, const QueuedBytes& queued);
// Likewise, but it adds 1, and further frames of the message follow.
Sent try_begin_counted(Socket& socket, std::string_view bytes, const QueuedBytes& queued);
// False: nothing there.
bool try_receive(Socket& socket, Frame& frame);
// Drops what is left of a message whose last received frame had `more()`; returns how many.
std::size_t drop_rest(Socket& socket);

// Reads ZMQ_EVENTS: whether a receive would find something. Also re-arms the descriptor.
[[nodiscard]] bool has_input(const Socket& socket);
// The descriptor to poll; -1 for a closed socket.
[[nodiscard]] int descriptor_of(const Socket& socket);

}  // namespace shardbus::transport
