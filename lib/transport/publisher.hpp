// The bound side of gossip. With a guard it is an XPUB, which is the same on the wire, because only
// a subscription tells which key a connection has.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "transport/guard.hpp"

namespace shardbus::transport {

class Publisher {
 public:
  // `guard`: null admits everybody. Errors: address_in_use, bad_address, exhausted.
  static Result<Publisher> bind(ZmqContext& context, const std::string& endpoint, Guard* guard);

  void publish(std::string_view frame) { (void)try_send(socket_, frame); }
  // Takes in new subscribers; they are seen only inside calls of the socket's owner.
  void service();
  // Cuts the subscribers whose key the guard no longer admits.
  void close_revoked();
  void close() {
    monitor_.reset();
    socket_.close();
  }
  [[nodiscard]] const std::string& endpoint() const { return endpoint_; }

 private:
  struct Subscriber {
    Accepted accepted;
    std::string key;
  };

  Socket socket_;
  Monitor monitor_;
  Guard* guard_ = nullptr;
  std::string endpoint_;
  std::map<int, Subscriber> subscribers_;  // by descriptor, until that is used again
};

}  // namespace shardbus::transport
