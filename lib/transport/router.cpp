#include "transport/router.hpp"

#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>
#include <array>
#include <cstring>
#include <utility>

#include "transport/curve.hpp"
#include "transport/unix_socket.hpp"

namespace shardbus::transport {
namespace {

constexpr std::size_t kRoutingIdBytes = 5;
constexpr std::size_t kSourcesMax = 65536;
// ZeroMQ limits only the number of queued frames, which is enough for small ones.
constexpr std::size_t kLargeFrameBytes = 4096;
constexpr std::size_t kQueuedBytesMax = std::size_t{8} << 20;

std::array<char, kRoutingIdBytes> routing_id(std::uint32_t connection) {
  std::array<char, kRoutingIdBytes> id{};
  std::memcpy(id.data() + 1, &connection, sizeof connection);
  return id;
}

}  // namespace

Result<Router> Router::bind(ZmqContext& context, const std::string& endpoint,
                            std::size_t frame_limit, std::string identity_refusal, Guard* guard,
                            Port port) {
  Result<Socket> socket = open_socket(context, SocketKind::router, IoThread::data, frame_limit);
  if (!socket) return socket.error();
  Router router;
  router.socket_ = std::move(*socket);
  if (guard != nullptr) {
    Result<Monitor> monitor = guard->protect(router.socket_, port);
    if (!monitor) return monitor.error();
    router.monitor_ = std::move(*monitor);
  }
  Status bound = try_bind(router.socket_, endpoint);
  if (!bound) return bound;
  router.endpoint_ = router.socket_.get(zmq::sockopt::last_endpoint);
  if (guard != nullptr) guard->listening(port, router.endpoint_);
  router.guard_ = guard;
  router.port_ = port;
  router.descriptor_ = descriptor_of(router.socket_);
  router.identity_refusal_ = std::move(identity_refusal);
  return router;
}

void Router::open_unix_socket() {
  (void)try_bind(socket_, unix_socket_of(endpoint_));
}

std::size_t Router::drain(RouterHandler& handler, const Ready& ready, std::size_t budget) {
  if (ahead_->touched && ahead_->touched.exchange(false)) touched_ = true;
  if (!touched_ && !ready.has(descriptor_)) return 0;
  for (std::size_t i = 0; i < budget; ++i) {
    if (receive_message(handler)) continue;
    touched_ = false;
    return i;
  }
  touched_ = true;
  return budget;
}

bool Router::input_left() {
  if (!touched_) return false;
  const std::lock_guard lock(ahead_->mutex);
  touched_ = !ahead_->messages.empty() || has_input(socket_);
  return touched_;
}

bool Router::read(Message& message) {
  if (!try_receive(socket_, message.id)) return false;
  if (message.id.more() && try_receive(socket_, message.first)) ++message.frames;
  if (message.first.more() && try_receive(socket_, message.second)) ++message.frames;
  if (message.second.more()) message.frames += drop_rest(socket_);
  return true;
}

bool Router::next(Message& message) {
  const std::lock_guard lock(ahead_->mutex);
  if (ahead_->messages.empty()) return read(message);
  message = std::move(ahead_->messages.front());
  ahead_->messages.pop_front();
  ahead_->bytes -= message.first.size() + message.second.size();
  return true;
}

void Router::read_ahead(Time now) {
  constexpr std::size_t kAheadMax = 16384;
  constexpr std::size_t kAheadBytesMax = std::size_t{64} << 20;
  const std::unique_lock lock(ahead_->mutex, std::try_to_lock);
  if (!lock) return;  // the reader is not stuck after all
  while (ahead_->messages.size() < kAheadMax && ahead_->bytes < kAheadBytesMax) {
    Message message;
    if (!read(message)) break;
    message.arrived = now;
    ahead_->bytes += message.first.size() + message.second.size();
    ahead_->messages.push_back(std::move(message));
  }
  ahead_->touched = true;
}

bool Router::receive_message(RouterHandler& handler) {
  Message message;
  if (!next(message)) return false;
  if (message.frames == 0) return true;
  const std::string_view peer = message.id.to_string_view();
  if (peer.size() != kRoutingIdBytes || peer[0] != 0) {  // an identity of its own
    const std::lock_guard lock(ahead_->mutex);
    if (try_send(socket_, peer, true) == Sent::yes) (void)try_send(socket_, identity_refusal_);
    return true;
  }
  std::uint32_t connection = 0;
  std::memcpy(&connection, peer.data() + 1, sizeof connection);
  if ((connection != last_noted_ || connection == 0) &&
      !note_source(connection, message.first, handler))
    return true;
  arrived_ = message.arrived;
  if (message.frames == 1) {
    handler.on_frame(connection, false, message.first.to_string_view());
  } else if (message.frames == 2 && message.first.empty()) {
    handler.on_frame(connection, true, message.second.to_string_view());
  } else {
    handler.on_bad_frame(connection, message.frames);
  }
  return true;
}

// MANDATORY is checked on the id frame: after that the rest is taken or dropped whole.
Sent Router::begin_message(std::uint32_t connection) {
  const auto id = routing_id(connection);
  touched_ = true;
  const Sent sent = try_send(socket_, {id.data(), id.size()}, true);
  if (sent == Sent::gone) {
    const auto found = sources_.find(connection);
    if (found != sources_.end()) found->second = {{}, std::move(found->second.key)};
  }
  return sent;
}

QueuedBytes Router::queued_for(std::uint32_t connection) {
  const auto found = sources_.find(connection);
  if (found == sources_.end()) return nullptr;
  QueuedBytes& queued = found->second.queued;
  if (queued == nullptr) queued = std::make_shared<std::atomic<std::size_t>>(0);
  return queued;
}

bool Router::send(std::uint32_t connection, bool delimited, std::string_view frame) {
  const QueuedBytes queued = frame.size() < kLargeFrameBytes ? nullptr : queued_for(connection);
  if (queued != nullptr && *queued >= kQueuedBytesMax) return false;
  const std::lock_guard lock(ahead_->mutex);
  if (begin_message(connection) != Sent::yes) return false;
  if (delimited) (void)try_send(socket_, {}, true);
  (void)(queued == nullptr ? try_send(socket_, frame) : try_send_counted(socket_, frame, queued));
  return true;
}

// False: the frame is to be dropped. A peer can choose the routing id of one that has left, so the
// id alone does not prove who speaks.
bool Router::note_source(std::uint32_t connection, const Frame& frame, RouterHandler& handler) {
  const bool keyed = guard_ != nullptr && guard_->keyed();
  if (!keyed) last_noted_ = connection;
  const std::string_view key = keyed ? sender_key(frame) : std::string_view();
  if (const auto found = sources_.find(connection); found != sources_.end())
    return found->second.key == key;
  if (sources_.size() >= kSourcesMax) prune_sources();
  const Accepted accepted = Accepted::at(zmq_msg_get(frame.handle(), ZMQ_SRCFD), endpoint_);
  sources_[connection] = {accepted, std::string(key)};
  if (guard_ == nullptr) return true;
  guard_->on_first_message(accepted, key);
  if (keyed) handler.on_new_connection(connection);
  if (guard_->admits(port_, key)) return true;
  kick(connection);
  return false;
}

void Router::prune_sources() {
  std::erase_if(sources_, [](const auto& entry) { return entry.second.accepted.ended(); });
}

std::string Router::key_of(std::uint32_t connection) const {
  const auto found = sources_.find(connection);
  return found == sources_.end() ? std::string() : found->second.key;
}

std::vector<std::uint32_t> Router::revoked() const {
  std::vector<std::uint32_t> connections;
  for (const auto& [connection, source] : sources_) {
    if (guard_ != nullptr && !guard_->admits(port_, source.key)) connections.push_back(connection);
  }
  return connections;
}

void Router::kick(std::uint32_t connection) {
  const auto found = sources_.find(connection);
  if (found == sources_.end()) return;
  const Accepted source = found->second.accepted;
  sources_.erase(found);
  last_noted_ = 0;
  if (source.ended()) return;  // closing a duplicate of some file would drop its POSIX locks
  // Pinned by the duplicate, so that the check and the cut mean the same connection.
  const int pinned = dup(source.descriptor);
  if (pinned < 0) return;
  if (source.is_behind(pinned)) {
    // A peer that is still routable was connected when its descriptor was noted, so that is its
    // own.
    const std::lock_guard lock(ahead_->mutex);
    (void)has_input(socket_);  // makes ZeroMQ process the connections that have ended
    const Sent probe = begin_message(connection);
    if (probe != Sent::gone) shutdown(pinned, SHUT_RDWR);
    if (probe == Sent::yes) (void)try_send(socket_, {});  // ends the message, which cannot arrive
  }
  ::close(pinned);
}

bool Router::is_gone(std::uint32_t connection) const {
  const auto found = sources_.find(connection);
  return found == sources_.end() || found->second.accepted.ended();
}

bool Router::is_behind(std::uint32_t connection) const {
  if (is_gone(connection)) return false;
  const auto& source = sources_.at(connection);
  if (source.queued != nullptr && *source.queued > 0) return true;
  // The kernel discards its part, too, if the peer sends anything after the close. A few bytes
  // do not count: among many peers, some ping is always waiting for its acknowledgement.
  int in_kernel = 0;
  return ioctl(source.accepted.descriptor, TIOCOUTQ, &in_kernel) == 0 &&
         std::cmp_greater_equal(in_kernel, kLargeFrameBytes);
}

}  // namespace shardbus::transport
