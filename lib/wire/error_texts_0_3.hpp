// Nodes up to release 0.3 give the cause of an error only in its text. This is the one file that
// reads such texts. Those releases read ours too, so the errors below must keep their wording.
#pragma once

#include <charconv>

#include "base/model/behaviour.hpp"
#include "wire/error_codec.hpp"

namespace shardbus::wire::v0_3 {

inline constexpr std::string_view kDiedWhileRunning = "its worker died while it ran";
inline constexpr std::string_view kRedeliverIn = "redeliver in ";

inline std::string redelivery_text(milliseconds delay, std::string_view failure) {
  return std::string(kRedeliverIn) + std::to_string(delay.count()) + " ms: " + std::string(failure);
}

// PgBouncer gives all its errors one SQLSTATE, and never translates them. Those releases reported
// these two as a refused login, on which service managers rely.
inline bool pooler_refused_login(std::string_view state, std::string_view text) {
  return state == "08P01" && (text.find("authentication failed") != std::string_view::npos ||
                              text.find("pg_hba.conf") != std::string_view::npos);
}

struct Meaning {
  std::string_view cause{};
  std::optional<milliseconds> delay{};
};

inline Meaning meaning_of(Errc code, std::string_view text) {
  const auto has = [text](const char* words) { return text.find(words) != std::string_view::npos; };
  if (code == Errc::no_such_type) {
    if (text == "$watch") return {kCauseNoWatches};
    if (has("this node is in no cluster")) return {kCauseNoCluster};
    if (text.starts_with("no worker hosts ")) return {kCauseNoWorker};
  } else if (code == Errc::invalid_argument) {
    if (has(" is not read-only, or does not exist; ")) return {kCauseNotReadOnly};
    if (has(" has no view; define `view()` ")) return {kCauseNoView};
    if (text.starts_with("a watch needs a type and a method ")) return {kCauseReservedWatch};
  } else if (code == Errc::unknown_outcome) {
    if (text == kDiedWhileRunning) return {kCauseWorkerDied};
    if (text == "the reply found no room on its way back") return {kCauseReplyDropped};
  } else if (code == Errc::overloaded && text.starts_with(kRedeliverIn)) {
    std::int64_t count = -1;
    std::from_chars(text.data() + kRedeliverIn.size(), text.data() + text.size(), count);
    if (count >= 0 && count <= kLongestDelay.count()) return {kCauseRedeliver, milliseconds(count)};
  }
  return {};
}

}  // namespace shardbus::wire::v0_3
