// The message headers that nodes interpret. Layout: PROTOCOL.md section 6.1.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/model/worker_deaths.hpp"

namespace shardbus::wire {

inline constexpr std::size_t kOperationBytesMax = 64;
// With the largest payload, an envelope must still fit a frame.
inline constexpr std::size_t kChainBytesMax = 2048;

// The failed attempts of an outbox message; see WORKERS.md.
struct Tries {
  std::uint32_t failures = 0;
  WorkerDeaths deaths{};    // since its handler last ended
  std::int64_t due_ms = 0;  // by the store's clock
  friend bool operator==(const Tries&, const Tries&) = default;
};

// Views point into the raw map.
struct Headers {
  std::optional<std::string_view> operation;
  std::string_view chain;  // raw array; empty: none
  std::string_view from;   // likewise
  std::uint64_t activation = 0;
  bool bad_operation = false;  // present, but not a string of at most 64 bytes
  bool repeat = false;         // an earlier attempt may have had its effect
  bool outbox = false;         // this and the next two: DURABLE.md
  std::string_view after;
  std::optional<std::string_view> reminder;
  std::optional<std::string_view> traceparent;  // empty if it is not a string
  std::string_view tracestate;
  bool undeclared = false;     // its sender knows no worker with the method, and of no deployment
  std::optional<Tries> tries;  // none from an outbox that does not count
  std::uint32_t keep_ms = 0;   // no repeat is sent after so long; 0: unknown
  std::pair<std::uint64_t, std::uint64_t> timeline;  // of its outbox; see store::Timeline
  bool read = false;                                 // it may run only if its method is read-only
  // Set for a dead letter that is sent again: another operation id that it may have run under.
  std::optional<std::string_view> redeliver;
  bool was_tell = false;         // that letter was a plain tell
  std::string_view interrupted;  // DURABLE.md
  std::string_view unset;        // raw map; this and the next: RELEASES.md
  bool json = false;
  bool wide_integer = false;  // the JSON had one beyond 64 bits, which is now a float
  std::string_view event;     // SUBSCRIPTIONS.md
};

// A handler that waits for the message, directly or through the later links.
struct ChainLink {
  std::string type;
  std::string id;
  std::uint64_t turn = 0;
};
using CallChain = std::vector<ChainLink>;

// Total: what cannot be read is left out.
Headers parse_headers(std::string_view raw) noexcept;
CallChain parse_chain(std::string_view raw);
std::optional<ChainLink> parse_from(std::string_view raw);
// The type of the entity that has sent a message other than through its outbox; empty if unknown.
std::string_view direct_caller(std::string_view headers);
// Whether they name at most the sending entity, which changes nothing about the delivery.
inline bool are_plain(std::string_view raw) {
  return raw.empty() || raw.starts_with("\x81\xa5$from");
}
// Whether `raw` is exactly one map within the size limit.
bool is_header_map(std::string_view raw) noexcept;

// Both return `headers`, a raw map or empty, with one key added unless it is already there.
std::string with_operation(std::string_view headers, std::string_view operation);
// Leaves out the oldest links beyond kChainBytesMax.
std::string with_chain(std::string_view headers, const CallChain& chain);
// Names the sending entity, unless `headers` do so, are invalid or would exceed `limit` bytes.
std::string with_from(std::string_view headers, std::string_view type, std::string_view id,
                      std::size_t limit);
// Adds the key that sets Headers::repeat.
std::string with_repeat(std::string_view headers);
// `after` may be empty.
std::string with_outbox(std::string_view headers, std::string_view after);
// Replaces any earlier ones.
std::string with_tries(std::string_view headers, const Tries& tries);
// These two add nothing if that would exceed the size limit.
std::string with_keep(std::string_view headers, std::uint64_t keep_ms);
// Adds both the id and `$keep`.
std::string with_slot_id(std::string_view headers, std::string_view id, std::uint64_t keep_ms);
std::string with_timeline(std::string_view headers, std::uint64_t database, std::uint64_t number);
std::string with_reminder(std::string_view headers, std::string_view name);
std::string with_text_header(std::string_view headers, std::string_view key, std::string_view text);

}  // namespace shardbus::wire
