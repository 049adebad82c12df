// A stored tell as a caller sends it, as its queue gets it, and as it is stored. See ENQUEUE.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace shardbus::wire {

inline constexpr std::string_view kEnqueue = "$enqueue";
// A tell between nodes, which asks the receiver to host the queues.
inline constexpr std::string_view kHostQueuesMethod = "$host";
inline constexpr std::uint32_t kQueueShards = 64;

// The payload of a caller's ask.
struct EnqueueRequest {
  std::string_view type;
  std::string_view payload;
};
std::string packed(const EnqueueRequest& request);
std::optional<EnqueueRequest> parse_enqueue_request(std::string_view payload);

// The header `$to` of the ask that a queue gets.
struct QueueTarget {
  std::string_view type;
  std::string_view headers;  // a map, for the receiver
};
// The caller's headers without those that only describe the ask itself.
std::string headers_for_receiver(std::string_view callers);
// All types share the queue of an id, so these have an operation id that includes the type.
std::string headers_for_queue(std::string_view callers, const QueueTarget& target);
std::optional<QueueTarget> parse_queue_target(std::string_view headers);

// The header `$stored`.
struct StoredMark {
  static constexpr std::uint64_t kVersion = 1;
  std::uint64_t version = kVersion;
  std::int64_t released_ms = 0;  // it was not applied before this time; 0: not at all
};
// Replaces any earlier one.
std::string with_stored_mark(std::string_view headers, std::int64_t released_ms);
// Its version is 0 if it is missing or cannot be read.
StoredMark parse_stored_mark(std::string_view headers);

}  // namespace shardbus::wire
