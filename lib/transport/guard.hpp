// Decides who may connect to a node's listeners: answers libzmq's ZAP requests from the
// keyring, and bounds the connections that have not sent a message yet.
//
// Threads: `open`, `protect`, `listening` and `start` on one, in this order; the rest on any. Has
// one thread of its own, so that no handler delays a handshake. It must outlive the listeners.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <thread>

#include "base/time.hpp"
#include "os/wakeup.hpp"
#include "shardbus/options.hpp"
#include "transport/monitor.hpp"
#include "transport/newcomers.hpp"

namespace shardbus::transport {

class Guard {
 public:
  struct Counters {
    std::uint64_t auth_failures = 0;
    std::uint64_t handshakes_closed = 0;
    std::uint64_t handshakes = 0;  // now
    std::uint64_t handshakes_limit = 0;
  };

  // `max_handshakes`: 0 is no limit. Errors: exhausted.
  static Result<std::unique_ptr<Guard>> open(ZmqContext& context, std::uint32_t max_handshakes,
                                             LogSink log);
  ~Guard();
  Guard(const Guard&) = delete;
  Guard& operator=(const Guard&) = delete;

  // Before the listener's bind. Errors: exhausted.
  Result<Monitor> protect(Socket& listener, Port port);
  // After it, with the endpoint that it got.
  void listening(Port port, std::string endpoint);
  // Until then every handshake waits.
  void start();

  [[nodiscard]] bool keyed() const { return keyring_.enabled(); }
  [[nodiscard]] bool admits(Port port, std::string_view key) const;
  // A listener's owner has read the first message of a connection.
  void on_first_message(const Accepted& connection, std::string_view key);
  // The log is to show `address` for the connection that comes from this alias; see TcpRelay.
  void note_alias(std::string alias, std::string address);
  // After the keyring has changed: closes connections that may have a revoked key, and that the
  // listeners' owners do not know yet.
  void close_revoked();
  [[nodiscard]] Counters counters() const;

 private:
  struct Listener {
    Socket events;
    std::string endpoint;
    std::string_view failure;  // of the handshake whose DISCONNECTED event comes next
  };

  Guard(ZmqContext& context, std::uint32_t max_handshakes, LogSink log);
  void loop();
  bool read_events();
  void on_event(Port port, const SocketEvent& event);
  void on_accepted(Port port, int descriptor);
  bool answer_request();
  bool approve(Port port, const std::string& key, const std::string& address);
  void report(Port port, std::string address, std::string_view reason, const std::string& key = {});
  bool is_news(const std::string& what);

  ZmqContext& context_;
  Keyring& keyring_;
  const std::uint32_t max_handshakes_;
  const LogSink log_;
  Socket requests_;
  std::array<Listener, 5> listeners_;
  std::map<std::string, Time> reported_;

  mutable std::mutex mutex_;  // guards the next five
  Newcomers newcomers_;
  // How many approved handshakes of each key have not been followed by a message. ZAP does not say
  // which connection asks.
  std::map<std::string, std::uint64_t, std::less<>> silent_;
  std::set<std::string> subscribers_;  // the keys that the PUB port has admitted
  std::deque<std::pair<std::string, std::string>> aliases_;  // the latest, with their addresses
  Counters counters_;

  os::Wakeup wakeup_;
  std::atomic<bool> stopping_{false};
  std::thread thread_;
};

}  // namespace shardbus::transport
