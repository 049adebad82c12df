// The steps of one ask under a retry policy. It does no I/O: each step is an ask that its user
// makes.
#pragma once

#include <cstdint>
#include <string>

#include "api/hotkeys/relay.hpp"
#include "api/retry_slot.hpp"
#include "base/time.hpp"
#include "shardbus/message.hpp"
#include "shardbus/retry.hpp"

namespace shardbus::detail {

// Errors: invalid_argument, naming the field, its value and its range.
Status check_retry_policy(const AskRetryPolicy& policy);

class RetriedAsk {
 public:
  // Copies `message`, and gives it an operation id if it has none.
  RetriedAsk(const AskRetryPolicy& policy, const Outgoing& message, milliseconds timeout, Time now);

  // The next ask: an attempt, a backoff, or the question whether the cluster deduplicates.
  [[nodiscard]] Outgoing request() const;
  [[nodiscard]] milliseconds timeout() const { return timeout_; }

  // Takes its reply. False: the call is over, with `failure()`, or with `reply` if that is ok.
  bool advance(const ReplyView& reply, Time now);
  [[nodiscard]] const Status& failure() const { return failure_; }

 private:
  enum class Step : std::uint8_t { attempt, backoff, check };

  bool after_attempt(const ReplyView& reply, Time now);
  bool after_check(const ReplyView& reply, Time now);
  bool begin(Step step, Time now);

  AskRetryPolicy policy_;
  KeptMessage message_;
  RetrySlot slot_;
  Time started_;
  milliseconds allowed_;
  milliseconds timeout_;
  milliseconds backoff_;
  milliseconds advised_{};  // by the last refusal
  Step step_ = Step::attempt;
  std::string question_;
  std::uint32_t attempts_ = 0;
  bool uncertain_ = false;  // an attempt may have had its effect
  Status failure_;
};

}  // namespace shardbus::detail
