// Decides whether an outbox message that has failed runs again.
#pragma once

#include <deque>
#include <map>

#include "runtime/calls/call.hpp"
#include "shardbus/lifecycle.hpp"

namespace shardbus::runtime {

// The sender counts the attempts, from the answers that it gets. It may have stopped waiting for
// one, so a copy with the same count gets that answer again instead of running.
class Attempts {
 public:
  // The wait if the attempt after so many `failures` fails too; none if that is final.
  static std::optional<std::chrono::milliseconds> backoff(const std::vector<Redelivery>& policies,
                                                          std::string_view method,
                                                          std::uint32_t failures);

  void record(const Call& call, ReplyView answer);
  [[nodiscard]] const OwnedReply* find(std::string_view operation, const wire::Tries& tries) const;

 private:
  struct Ended {
    wire::Tries tries;
    OwnedReply answer;
  };

  std::map<std::string, Ended, std::less<>> ended_;  // by operation id, which names its sender
  std::deque<std::string> order_;
};

}  // namespace shardbus::runtime
