// `AskRetryPolicy`: repeats failed asks under one operation id.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "shardbus/export.hpp"
#include "shardbus/status.hpp"

namespace shardbus {

// For EntityRef::with_retry and ClientOptions::retry. The timeout of an ask covers all attempts.
// Durations are at most a day; a value out of range fails with invalid_argument.
struct AskRetryPolicy {
  std::uint32_t max_attempts = 0;  // including the first; 0: as many as fit the timeout
  // At least 1 ms. It doubles after each attempt; the actual wait is 50 to 100% of it, or
  // longer if a refusal has advised that.
  std::chrono::milliseconds backoff{10};
  std::chrono::milliseconds backoff_max{1000};
  // Limit for one attempt, which is also the deadline that the handler sees; 0: all the time left.
  std::chrono::milliseconds attempt_timeout{0};
};

// How long to wait before another attempt, if the error is `overloaded` and its node has said so.
SHARDBUS_EXPORT std::optional<std::chrono::milliseconds> retry_after(const Status& error);

}  // namespace shardbus
