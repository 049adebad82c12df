// Finds out whether a worker's handler has kept the port of an outbox message.
#pragma once

#include <map>

#include "runtime/backends/worker.hpp"
#include "runtime/calls/calls.hpp"
#include "runtime/net/sessions.hpp"

namespace shardbus::runtime {

// A call is acknowledged without an answer only once its worker has sent all that it had queued
// when it reported the turn. The report alone does not show that, as it overtakes answers that wait
// for credit. A PONG does, if the worker then leaves credit unused that it got before the PING.
class AnswerFences {
 public:
  AnswerFences(Sessions& sessions, Calls& calls) : sessions_(sessions), calls_(calls) {}

  // The call's turn has been reported, and no answer has come.
  void add(Worker& worker, const CallPtr& call);
  void on_pong(std::uint64_t session);
  void on_worker_gone(std::uint64_t session) { fences_.erase(session); }
  // Resumes the fences whose workers lacked credit.
  void tick() {
    if (!fences_.empty()) resume();
  }

 private:
  struct Fence {
    std::vector<std::weak_ptr<Call>> covered, later;  // reported before its first PING, and after
    core::CreditGrant grant{0, 0};                    // as of that PING
    int pongs_left = 0;
    WorkerPings* pings = nullptr;
    std::uint64_t ping = 0;  // the one whose PONG comes next
  };

  void start(std::uint64_t session, Fence& fence);
  void resume();

  Sessions& sessions_;
  Calls& calls_;
  std::map<std::uint64_t, Fence> fences_;  // by session
};

}  // namespace shardbus::runtime
