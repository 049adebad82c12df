// W3C trace context in message headers. Layout: PROTOCOL.md section 6.1.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace shardbus::wire {

inline constexpr std::size_t kTraceStateBytesMax = 512;

struct TraceParent {
  [[nodiscard]] bool sampled() const { return (flags & 1U) != 0; }
  // Always version 00.
  [[nodiscard]] std::string text() const;

  std::array<std::uint8_t, 16> trace_id{};
  std::array<std::uint8_t, 8> span_id{};
  std::uint8_t flags = 0;
};

// None: it is malformed, and the standard says to ignore it.
std::optional<TraceParent> parse_traceparent(std::string_view text) noexcept;

// These return `headers`, a raw map or empty, unchanged if there is no room, so that tracing never
// makes a message too large. A `tracestate` that is too long or not printable is left out.
// Keeps a `traceparent` that is already there.
std::string with_trace(std::string_view headers, std::string_view traceparent,
                       std::string_view tracestate);
// Replaces it.
std::string with_new_parent(std::string_view headers, std::string_view traceparent);

bool is_tracestate(std::string_view text) noexcept;

}  // namespace shardbus::wire
