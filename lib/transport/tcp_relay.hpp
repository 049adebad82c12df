// Takes TCP connections and passes their bytes to a listener of this process, so that each can be
// paused by itself.
//
// libzmq pauses a sender only at a high-water mark. That counts no bytes, pauses all senders while
// one message has to wait, and aborts the process if a paused sender uses heartbeats and resets
// its connection.
//
// Each connection reaches the listener from an address of its own in 127.0.0.0/8, its *alias*.
//
// Threads: one at a time.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <unordered_map>
#include <vector>

#include "base/time.hpp"
#include "os/poller.hpp"
#include "transport/endpoint.hpp"

namespace shardbus::transport {

class TcpRelay {
 public:
  struct Options {
    std::uint16_t inner_port = 0;   // on 127.0.0.1
    std::size_t connections = 0;    // more are closed at once
    std::size_t message_bytes = 0;  // that a connection may send between two calls of `on_message`
    // A connection ends unless the listener has sent it this much after 5 s of steps.
    std::size_t handshake_bytes = 0;
    std::function<void(const std::string& alias, const std::string& peer)> on_opened{};
  };
  enum class Ending : std::uint8_t { orderly, by_listener, too_long, no_room, given_up };
  struct Ended {
    std::string alias, peer;
    Ending how = Ending::orderly;
  };

  explicit TcpRelay(Options options) : options_(std::move(options)) {}
  ~TcpRelay();
  TcpRelay(const TcpRelay&) = delete;
  TcpRelay& operator=(const TcpRelay&) = delete;

  // Gives the endpoint with its real port. Errors: address_in_use, bad_address, exhausted.
  Result<Endpoint> listen(Endpoint endpoint);
  // It has input while `step` has something to do. Call that every 100 ms besides.
  [[nodiscard]] int descriptor() const { return poller_.descriptor(); }
  // A connection ends only when the listener has closed it, and so has read all that it will.
  std::vector<Ended> step(Time now);

  // These three ignore a connection that has ended.
  void pause(const std::string& alias, bool paused);
  void cut(const std::string& alias);
  void on_message(const std::string& alias);
  // Takes no more connections, and makes the peers close theirs. What they have sent still arrives.
  // One that has had a backlog is given up after a silence of `patience`.
  void wind_down(Time now, Duration patience);
  [[nodiscard]] bool empty() const { return connections_.empty(); }

 private:
  struct Connection {
    Ended name;
    int outer = -1, inner = -1;
    bool paused = false;
    bool blocked = false;                                  // `inner` takes nothing for now
    bool finished = false;                                 // nothing more is read from `outer`
    bool watched = false;                                  // `outer` is in the poller
    std::size_t since_message = 0;                         // bytes
    std::size_t answered = 0, answered_since_message = 0;  // bytes
    Time heard{}, may_back_off_until{};
    Duration opened{};  // see `stepped_for_`
  };

  void accept_some(Time now, std::vector<Ended>& ended);
  std::string next_alias();
  [[nodiscard]] int connect_from(const std::string& alias) const;
  void pass_in(Connection& connection, Time now);
  bool pass_out(Connection& connection);
  void finish(Connection& connection, Ending how = Ending::orderly);
  void watch(Connection& connection);
  Ended remove(Connection& connection);
  void finish_silent(Time now);
  void expire_handshakes(Time now);

  const Options options_;
  os::Poller poller_;
  int listener_ = -1;
  Time listen_again_ = kNever;  // after the descriptors have run out
  std::uint32_t aliases_ = 0;
  Duration patience_{};
  Time last_step_{};
  Duration stepped_for_{}, next_expiry_{};         // This clock stands while nothing is read.
  std::map<std::string, Connection> connections_;  // by alias
  std::unordered_map<int, Connection*> by_descriptor_;
  std::vector<char> buffer_ = std::vector<char>(std::size_t{64} << 10);
};

}  // namespace shardbus::transport
