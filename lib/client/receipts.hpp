// Follows one session's messages until its node is known to have read them.
//
// A node reads a session in order, so a PONG confirms all that was sent before its PING.
#pragma once

#include <cstdint>
#include <deque>

namespace shardbus::client {

class Receipts {
 public:
  // Totals over all connections of the session.
  struct Count {
    std::uint64_t messages = 0;
    std::uint64_t tells = 0;
    void add(bool tell) {
      ++messages;
      tells += tell ? 1 : 0;
    }
  };

  void on_accepted(bool tell) { accepted_.add(tell); }
  void on_taken_back(bool tell) {
    --accepted_.messages;
    accepted_.tells -= tell ? 1 : 0;
  }
  void on_sent(bool tell) { sent_.add(tell); }
  // One that `on_sent` counted, but the socket has not taken.
  void on_unsent(bool tell) {
    --sent_.messages;
    sent_.tells -= tell ? 1 : 0;
  }
  // `behind_all`: the socket has taken everything that `on_sent` counted.
  void on_ping(bool behind_all) { pings_.push_back(behind_all ? sent_ : confirmed_); }
  void on_pong() {
    if (pings_.empty()) return;
    if (pings_.front().messages > confirmed_.messages) confirmed_ = pings_.front();
    pings_.pop_front();
  }
  // The connection has ended. Returns how many accepted tells were not confirmed.
  std::uint64_t reset() {
    const std::uint64_t tells = pending_tells();
    confirmed_ = sent_ = accepted_;
    pings_.clear();
    return tells;
  }

  [[nodiscard]] const Count& accepted() const { return accepted_; }
  [[nodiscard]] const Count& confirmed() const { return confirmed_; }
  [[nodiscard]] std::uint64_t pending_tells() const { return accepted_.tells - confirmed_.tells; }
  // Whether another PING would confirm more messages, or more tells.
  [[nodiscard]] bool ping_helps() const {
    return pings_.empty() && sent_.messages > confirmed_.messages;
  }
  [[nodiscard]] bool ping_helps_tells() const {
    return sent_.tells > confirmed_.tells && pings_.empty();
  }

 private:
  Count accepted_, sent_, confirmed_;
  std::deque<Count> pings_;  // a session ends after a few without an answer
};

}  // namespace shardbus::client
