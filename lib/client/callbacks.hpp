// Runs the reply callbacks of a client. A callback may ask again and be answered at once, so those
// beyond a small depth are deferred instead of growing the stack. Exceptions are logged.
#pragma once

#include <cstdint>
#include <deque>
#include <string>

#include "client/client_sessions.hpp"
#include "shardbus/message.hpp"

namespace shardbus::client {

class Callbacks {
 public:
  explicit Callbacks(ClientPort& port) : port_(port) {}

  void run(ReplyCallback&& callback, const ReplyView& reply);
  void run_deferred(std::size_t budget);

  [[nodiscard]] bool running() const { return depth_ > 0; }
  [[nodiscard]] bool has_deferred() const { return !deferred_.empty(); }

 private:
  struct Deferred {
    ReplyCallback callback;
    Errc error = Errc::ok;
    std::string text;
    std::string payload;
  };

  void run_now(ReplyCallback& callback, const ReplyView& reply);

  ClientPort& port_;
  std::deque<Deferred> deferred_;  // at most one for each ask
  std::uint32_t depth_ = 0;
};

}  // namespace shardbus::client
