// A bound ROUTER whose peers are numbers: the FRONT or PEER socket of a node.
//
// Accepts [frame] and ["", frame]; a peer with an identity of its own is answered `identity_set`.
// Never reveals a routing id: a peer that knew the next one could abort the process.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/time.hpp"
#include "transport/guard.hpp"
#include "transport/poll_set.hpp"
#include "transport/socket.hpp"

namespace shardbus::transport {

class RouterHandler {
 public:
  virtual ~RouterHandler() = default;
  virtual void on_frame(std::uint32_t connection, bool delimited, std::string_view frame) = 0;
  // A message of another shape; all of it has been read.
  virtual void on_bad_frame(std::uint32_t connection, std::size_t frames) = 0;
  // With keys, before the first frame. An earlier connection may have had the same number.
  virtual void on_new_connection(std::uint32_t /*connection*/) {}
};

class Router {
 public:
  // `identity_refusal`: the frame that answers peers with a set identity. `guard`: null admits
  // everybody.
  static Result<Router> bind(ZmqContext& context, const std::string& endpoint,
                             std::size_t frame_limit, std::string identity_refusal,
                             Guard* guard = nullptr, Port port = Port::front);

  // Lets who runs on this machine come by the Unix socket beside its port, too; where the name is
  // taken, or there are no such names, all come by TCP. See NodeOptions::unix_sockets for the
  // price.
  void open_unix_socket();

  // Reads up to `budget` messages if it is ready or may have some all the same; returns how many.
  std::size_t drain(RouterHandler& handler, const Ready& ready, std::size_t budget);
  // Whether it has something to read though its descriptor may not say so.
  bool input_left();
  // False: the peer is gone, or has 1,000 frames or 8 MiB of large ones unwritten.
  bool send(std::uint32_t connection, bool delimited, std::string_view frame);
  // Cuts the connection of a peer that has sent something.
  void kick(std::uint32_t connection);
  // Whether the connection of a peer that has sent something is at its end.
  [[nodiscard]] bool is_gone(std::uint32_t connection) const;
  // Whether ZeroMQ or the kernel uses 4 KiB or more for what a connected peer has yet to receive.
  [[nodiscard]] bool is_behind(std::uint32_t connection) const;
  // The public key that a peer has proved; empty without keys.
  [[nodiscard]] std::string key_of(std::uint32_t connection) const;
  // The connections whose key the guard no longer admits.
  [[nodiscard]] std::vector<std::uint32_t> revoked() const;
  void close() {
    monitor_.reset();
    socket_.close();
  }

  // The only call for another thread, and not during `close`. While the reader is stuck, it moves
  // input to a buffer to record when it arrived. The reader must be woken afterwards.
  void read_ahead(Time now);
  // When the message being handled was read ahead; kNever if it was not.
  [[nodiscard]] Time arrived() const { return arrived_; }
  [[nodiscard]] std::string endpoint() const { return endpoint_; }
  [[nodiscard]] int descriptor() const { return descriptor_; }

 private:
  // Noted when a peer's first frame is read. By then the peer may have left and another one may
  // have its descriptor, so a Source alone never justifies a cut.
  struct Source {
    Accepted accepted{};
    std::string key{};
    QueuedBytes queued{};  // from its first large frame on
  };
  QueuedBytes queued_for(std::uint32_t connection);
  Sent begin_message(std::uint32_t connection);
  bool note_source(std::uint32_t connection, const Frame& frame, RouterHandler& handler);
  void prune_sources();
  bool receive_message(RouterHandler& handler);

  struct Message {
    Frame id, first, second;
    std::size_t frames = 0;  // after the id
    Time arrived = kNever;
  };
  struct ReadAhead {
    std::mutex mutex;  // guards `messages`, `bytes` and the socket
    std::deque<Message> messages;
    std::size_t bytes = 0;
    std::atomic<bool> touched{false};
  };
  bool read(Message& message);
  bool next(Message& message);

  Socket socket_;
  Monitor monitor_;
  Guard* guard_ = nullptr;
  Port port_ = Port::front;
  std::unique_ptr<ReadAhead> ahead_ = std::make_unique<ReadAhead>();
  Time arrived_ = kNever;
  int descriptor_ = -1;
  bool touched_ = true;  // its descriptor cannot be relied on: a send may have taken the edge
  std::string endpoint_;
  std::string identity_refusal_;
  std::unordered_map<std::uint32_t, Source> sources_;
  std::uint32_t last_noted_ = 0;  // stays 0 with keys, which are checked for every frame
};

}  // namespace shardbus::transport
