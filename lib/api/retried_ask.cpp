#include "api/retried_ask.hpp"

#include <algorithm>
#include <random>
#include <utility>

#include "base/delay.hpp"
#include "wire/enqueue_codec.hpp"
#include "wire/headers.hpp"
#include "wire/limits.hpp"
#include "wire/writer.hpp"

namespace shardbus::detail {
namespace {

constexpr milliseconds kLongestAsk{wire::kTimeLeftMsMax};

std::string new_operation_id() {
  RetryRandom& random = retry_random();
  std::string id(15, '\0');  // the most that a std::string holds without allocating
  for (char& byte : id) byte = static_cast<char>(random());
  return id;
}

Status check_duration(const char* name, milliseconds value, milliseconds least) {
  if (value >= least && value <= kLongestAsk) return {};
  return {Errc::invalid_argument,
          std::string(name) + " of the retry policy is " + std::to_string(value.count()) +
              " ms; allowed: " + std::to_string(least.count()) + " ms to a day"};
}

}  // namespace

Status check_retry_policy(const AskRetryPolicy& policy) {
  for (const Status& checked :
       {check_duration("backoff", policy.backoff, milliseconds(1)),
        check_duration("backoff_max", policy.backoff_max, policy.backoff),
        check_duration("attempt_timeout", policy.attempt_timeout, milliseconds(0))}) {
    if (!checked) return checked;
  }
  return {};
}

RetriedAsk::RetriedAsk(const AskRetryPolicy& policy, const Outgoing& message, milliseconds timeout,
                       Time now)
    : policy_(policy),
      message_(message),
      started_(now),
      allowed_(timeout),
      timeout_(timeout),
      backoff_(policy.backoff) {
  // Invalid headers and timeouts stay as they are, so that the messenger refuses them.
  std::string& headers = message_.headers;
  if (headers.empty() ||
      (wire::is_header_map(headers) && !wire::parse_headers(headers).operation)) {
    const auto keep = static_cast<std::uint64_t>(
        std::clamp<milliseconds>(timeout, milliseconds(1), kLongestAsk).count());
    // The id of a stored tell outlives its call.
    headers = message.type == wire::kEnqueue
                  ? wire::with_keep(wire::with_operation(headers, new_operation_id()), keep)
                  : wire::with_slot_id(headers, slot_.take(), keep);
  }
  if (timeout <= kLongestAsk) begin(Step::attempt, now);
}

Outgoing RetriedAsk::request() const {
  const Outgoing attempt = message_.to(message_.id);
  if (step_ == Step::backoff) return {kDelayType, "", "backoff", {}, {}, false, attempt.stop};
  if (step_ == Step::check)
    return {"$node", "", "deduplicates", question_, {}, false, attempt.stop};
  return attempt;
}

bool RetriedAsk::advance(const ReplyView& reply, Time now) {
  if (step_ == Step::attempt || reply.error == Errc::cancelled) return after_attempt(reply, now);
  if (step_ == Step::check) return after_check(reply, now);
  // A node that rejoins its cluster ends the backoff early, with not_ready.
  const bool waited = reply.error == Errc::expired || reply.error == Errc::not_ready;
  return waited && begin(uncertain_ ? Step::check : Step::attempt, now);
}

bool RetriedAsk::after_attempt(const ReplyView& reply, Time now) {
  if (reply.ok()) {
    failure_ = {};
    return false;
  }
  advised_ = retry_after(reply.status()).value_or(milliseconds(0));
  const ErrorInfo& info = error_info(reply.error);
  if (info.may_have_happened || !uncertain_ || reply.error == Errc::rejected) {
    failure_ = reply.status();
  } else if (info.retry == Retry::no) {
    failure_ = {failure_.code(), "an attempt may have had its effect, and its repeat failed with " +
                                     reply.status().message()};
    if (!reply.cause().empty()) failure_ = failure_.with_cause(reply.cause());
  }
  if (info.may_have_happened && reply.error != Errc::rejected) slot_.discard();
  if (info.retry == Retry::no || ++attempts_ == policy_.max_attempts) return false;
  if (reply.error == Errc::no_such_type && message_.type == wire::kEnqueue) return false;
  if (info.may_have_happened && !std::exchange(uncertain_, true))
    message_.headers = wire::with_repeat(message_.headers);
  return begin(Step::backoff, now);
}

bool RetriedAsk::after_check(const ReplyView& reply, Time now) {
  constexpr std::string_view kTrue = "\xc3";
  if (reply.ok() && reply.payload == kTrue) return begin(Step::attempt, now);
  if (reply.ok() || reply.error == Errc::no_such_method) {
    failure_ = {failure_.code(),
                "the ask may have had its effect and was not repeated, because not every node is "
                "known to deduplicate; upgrade any 0.1.0 nodes"};
    return false;
  }
  return error_info(reply.error).retry != Retry::no && begin(Step::backoff, now);
}

// False: there is no time for it.
bool RetriedAsk::begin(Step step, Time now) {
  const auto elapsed = std::chrono::ceil<milliseconds>(now - started_);
  const milliseconds left = allowed_ - elapsed;
  step_ = step;
  if (step == Step::backoff) {
    std::uniform_int_distribution<milliseconds::rep> jitter(0, backoff_.count() / 2);
    timeout_ = backoff_ - milliseconds(jitter(retry_random()));
    backoff_ = std::min(2 * backoff_, policy_.backoff_max);
    if (const milliseconds advised = std::exchange(advised_, {}); advised.count() > 0) {
      const milliseconds spread = std::clamp(left - advised, {}, advised) / 2;
      jitter.param(decltype(jitter)::param_type(0, spread.count()));
      timeout_ = std::max(timeout_, advised + milliseconds(jitter(retry_random())));
    }
    return timeout_ < left;
  }
  if (step == Step::check) {
    question_.clear();
    wire::Writer out(question_);
    out.map(2);
    out.str("type");
    out.str(message_.type);
    out.str("since_ms");
    out.uint(static_cast<std::uint64_t>(elapsed.count()));
  }
  timeout_ = policy_.attempt_timeout.count() == 0 ? left : std::min(left, policy_.attempt_timeout);
  return left.count() > 0;
}

}  // namespace shardbus::detail
