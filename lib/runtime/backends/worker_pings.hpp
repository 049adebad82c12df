// What a worker's PONGs prove about the envelopes that it has read.
#pragma once

#include "runtime/net/sessions.hpp"

namespace shardbus::runtime {

// A worker answers each PING, in order, after it has read all that was sent before.
class WorkerPings {
 public:
  // Returns the number of the PING.
  std::uint64_t send(Sessions& sessions, std::uint64_t session) {
    if (FrontSession* const open = sessions.find(session)) sessions.signal(*open, wire::Kind::ping);
    return ++sent_;
  }
  void on_pong() { answered_ = std::min(answered_ + 1, sent_); }
  [[nodiscard]] bool is_answered(std::uint64_t ping) const { return ping <= answered_; }

  // Whether the worker may yet read and start what was sent until `sent_until`. If so, it is asked
  // for a PONG. Only envelopes behind that PING renew its lease, so the lease bounds the wait.
  bool may_start_unread(const DataContext& context, Sessions& sessions, std::uint64_t session,
                        Time sent_until) {
    if (is_answered(probe_)) {
      if (probed_ > sent_until) return false;
      probe_ = send(sessions, session);
      probed_ = context.now;
    }
    return context.now < probed_ + context.config.worker_lease;
  }

 private:
  std::uint64_t sent_ = 0, answered_ = 0, probe_ = 0;
  Time probed_{};
};

}  // namespace shardbus::runtime
