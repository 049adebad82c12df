// A bound PULL socket that knows its senders, and can pause each of them.
//
// Threads: one at a time.
#pragma once

#include <array>
#include <optional>

#include "transport/guard.hpp"
#include "transport/tcp_relay.hpp"

namespace shardbus::transport {

struct Pusher {
  std::string alias;  // names its connection to the TcpRelay
  std::string address;
  std::string key{};  // empty on a node without one
};

class PullHandler {
 public:
  using Frames = std::array<std::string, 4>;

  virtual ~PullHandler() = default;
  // `count`: how many frames the message had. Any beyond the fourth are gone.
  virtual void on_message(const Pusher& from, Frames frames, std::size_t count) = 0;
  // After the connection's last message.
  virtual void on_ended(const TcpRelay::Ended& connection) = 0;
};

class PullSocket {
 public:
  // A larger frame ends its connection.
  static constexpr std::size_t kFrameBytesMax = std::size_t{2} << 20;

  // `guard`: null admits everybody. Errors: address_in_use, bad_address, exhausted.
  static Result<std::unique_ptr<PullSocket>> bind(ZmqContext& context, const Endpoint& endpoint,
                                                  Guard* guard, std::size_t connections);

  // Waits for input, for `wakeup`, or for the timeout, and hands over every message that ZeroMQ
  // has. Without `reads`, no connection is read.
  void receive(PullHandler& handler, const os::Wakeup& wakeup, int timeout_ms, bool reads);
  [[nodiscard]] TcpRelay& connections() { return *relay_; }
  [[nodiscard]] const std::string& endpoint() const { return endpoint_; }

 private:
  bool receive_message(PullHandler& handler);

  Socket socket_;
  Monitor monitor_;
  Guard* guard_ = nullptr;
  std::string endpoint_, inner_endpoint_;
  std::unique_ptr<TcpRelay> relay_;
  std::map<std::string, Pusher, std::less<>> pushers_;  // by alias
};

}  // namespace shardbus::transport
