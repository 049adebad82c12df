// DEALER sockets to numbered peers, one each, with the monitor that tells their connection's fate.
// Peers on the same machine are reached by their Unix sockets (unix_socket.hpp).
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.hpp"
#include "transport/address_picker.hpp"
#include "transport/key_search.hpp"
#include "transport/poll_set.hpp"
#include "transport/socket.hpp"

namespace shardbus::transport {

class DealerHandler {
 public:
  virtual ~DealerHandler() = default;
  virtual void on_dealer_frame(std::uint64_t peer, std::string_view frame) = 0;
  virtual void on_dealer_connected(std::uint64_t peer) = 0;
  // The connection broke, was refused, or its handshake failed; it is tried again by itself.
  virtual void on_dealer_disconnected(std::uint64_t peer) = 0;
  // After that, if the cause is a key; once for each new reason.
  virtual void on_dealer_refused(std::uint64_t /*peer*/, const std::string& /*why*/) {}
};

// Called when a descriptor is to be watched, or not any more.
class DescriptorSet {
 public:
  virtual ~DescriptorSet() = default;
  virtual void watch(int descriptor) = 0;
  virtual void unwatch(int descriptor) = 0;
};

class Dealers {
 public:
  Dealers(ZmqContext& context, DescriptorSet& descriptors, std::size_t frame_limit)
      : context_(context), descriptors_(descriptors), frame_limit_(frame_limit) {}
  ~Dealers();
  Dealers(const Dealers&) = delete;
  Dealers& operator=(const Dealers&) = delete;

  // A host name is resolved in the background, and again whenever the connection is lost.
  // Errors: bad_address, exhausted.
  Status open(std::uint64_t peer, const std::string& endpoint);
  void close(std::uint64_t peer);
  void close_all();
  bool send(std::uint64_t peer, std::string_view frame);
  // Reads the sockets that are ready, and those that may have something all the same: a send takes
  // the edge of a socket's descriptor.
  ReadOutcome drain(DealerHandler& handler, const Ready& ready, std::size_t budget);
  // Whether a socket has something to read though its descriptor may not say so.
  bool input_left();
  // Connects again what ZeroMQ has given up, and what has a new address.
  void tick(Time now);
  // After the keyring has changed: ends the connections to nodes whose key is no longer in it.
  void close_revoked(DealerHandler& handler);
  [[nodiscard]] Time next_deadline() const;

 private:
  struct Dealer {
    std::uint64_t peer = 0;
    AddressPicker picker;
    KeySearch keys;
    MonitoredSocket sockets;
    std::string way{};  // the picker's address, or the Unix socket beside it; empty: none now
    int descriptor = -1;
    int events_descriptor = -1;
    bool touched = true;  // its descriptor cannot be relied on
    bool events_touched = true;
    bool refusal_due = false;  // to be told to the handler
    Time reconnect = kNever;
    Duration backoff = std::chrono::milliseconds(200);
  };
  bool drain_events(Dealer& dealer, DealerHandler& handler);
  void on_lost(Dealer& dealer, const SocketEvent& event);
  ReadOutcome drain_frames(Dealer& dealer, DealerHandler& handler, std::size_t budget);
  static Status connect(Dealer& dealer);
  void connect_again(Dealer& dealer);
  void release(Dealer& dealer);

  ZmqContext& context_;
  DescriptorSet& descriptors_;
  std::size_t frame_limit_;
  std::map<std::uint64_t, Dealer> dealers_;
  std::vector<std::uint64_t> wanted_;  // of one drain
  bool any_touched_ = false;
  Time now_{};
};

}  // namespace shardbus::transport
