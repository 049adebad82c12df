#include "runtime/calls/attempts.hpp"

#include <algorithm>

namespace shardbus::runtime {

std::optional<std::chrono::milliseconds> Attempts::backoff(const std::vector<Redelivery>& policies,
                                                           std::string_view method,
                                                           std::uint32_t failures) {
  auto policy = std::ranges::find(policies, method, &Redelivery::method);
  if (policy == policies.end())
    policy = std::ranges::find(policies, std::string_view(), &Redelivery::method);
  if (policy == policies.end() || failures >= policy->max_attempts - 1) return std::nullopt;
  auto delay = policy->backoff;
  for (; failures > 0 && delay.count() > 0 && delay < policy->max_backoff; --failures)
    delay = std::min(2 * delay, policy->max_backoff);
  return delay;
}

void Attempts::record(const Call& call, ReplyView answer) {
  constexpr std::size_t kEndedMax = 8192, kTextBytesMax = 256;
  answer.text = answer.text.substr(0, kTextBytesMax);
  Ended ended{call.attempt->tries, OwnedReply::with_fields(answer)};
  if (ended_.insert_or_assign(call.operation, std::move(ended)).second)
    order_.push_back(call.operation);
  if (order_.size() <= kEndedMax) return;
  ended_.erase(order_.front());
  order_.pop_front();
}

const OwnedReply* Attempts::find(std::string_view operation, const wire::Tries& tries) const {
  const auto found = ended_.find(operation);
  return found != ended_.end() && found->second.tries == tries ? &found->second.answer : nullptr;
}

}  // namespace shardbus::runtime
