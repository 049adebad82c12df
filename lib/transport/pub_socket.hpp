// A bound PUB socket for an application's subscribers, which bounds the memory that they can take.
// It is an XPUB, because only a subscription tells of a connection and its key.
//
// Threads: one at a time, but `queued_bytes` and `has_room` from any.
#pragma once

#include <vector>

#include "transport/guard.hpp"

namespace shardbus::transport {

class PubSocket {
 public:
  struct News {
    bool subscribed = false;
    std::vector<std::string> cuts;  // whom it has disconnected, and why
  };

  // `guard`: null admits everybody. Errors: address_in_use, bad_address, exhausted.
  Status bind(ZmqContext& context, const std::string& endpoint, Guard* guard,
              std::size_t connections);
  void send(std::string_view topic, std::string_view header, std::string_view body);
  // Takes in subscriptions, and disconnects those who exceed a limit. Call it every 50 ms at least.
  News service(Time now);
  // Disconnects the subscribers whose key the guard no longer admits.
  void close_revoked();
  // What is queued still goes out for `linger`, which the end of the context waits for.
  void close(milliseconds linger);

  [[nodiscard]] std::size_t subscribers() const { return subscribers_.size(); }
  // Of large frames that some subscriber has yet to receive.
  [[nodiscard]] std::size_t queued_bytes() const { return *queued_; }
  // Send no more events while this is false.
  [[nodiscard]] bool has_room() const;
  [[nodiscard]] const std::string& endpoint() const { return endpoint_; }

 private:
  struct Subscriber {
    Accepted accepted{};
    std::string key{};
    std::size_t sent_bytes = 0;  // in subscriptions
    Time full_since = kNever;    // its connection has had no room at any look since
    bool is_cut = false;
  };

  void read_subscriptions();
  void look_at_connections(Time now);
  void cut(Subscriber& subscriber, const std::string& why);
  void check_key(Subscriber& subscriber);

  Socket socket_;
  Monitor monitor_;
  Guard* guard_ = nullptr;
  std::size_t connections_ = 0;
  std::string endpoint_;
  const QueuedBytes queued_ = std::make_shared<std::atomic<std::size_t>>(0);
  // With many subscribers, the messages that any of them has yet to receive, and their limit.
  const QueuedBytes messages_ = std::make_shared<std::atomic<std::size_t>>(0);
  std::atomic<std::size_t> window_{SIZE_MAX};
  std::size_t next_cuts_ = 1;
  std::map<int, Subscriber> subscribers_;  // by descriptor
  News news_;
  Time looked_{};
};

}  // namespace shardbus::transport
