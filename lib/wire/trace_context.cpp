#include "wire/trace_context.hpp"

#include <algorithm>
#include <span>

#include "wire/fields.hpp"
#include "wire/headers.hpp"

namespace shardbus::wire {

namespace {

constexpr std::string_view kTraceDigits = "0123456789abcdef";
constexpr std::size_t kTraceParentBytes = 55;
// For the keys of the trace, and the operation and outbox keys that may be added later.
constexpr std::size_t kTraceHeadroom = 256;

bool read_trace_hex(std::string_view text, std::span<std::uint8_t> out) {
  for (std::size_t i = 0; i < out.size(); ++i) {
    const std::size_t high = kTraceDigits.find(text[2 * i]);
    const std::size_t low = kTraceDigits.find(text[2 * i + 1]);
    if (high == std::string_view::npos || low == std::string_view::npos) return false;
    out[i] = static_cast<std::uint8_t>(high << 4 | low);
  }
  return true;
}

void append_trace_field(std::string& out, std::span<const std::uint8_t> bytes) {
  out += '-';
  for (const std::uint8_t byte : bytes) {
    out += kTraceDigits[byte >> 4];
    out += kTraceDigits[byte & 15U];
  }
}

}  // namespace

std::string TraceParent::text() const {
  std::string out = "00";
  out.reserve(kTraceParentBytes);
  append_trace_field(out, trace_id);
  append_trace_field(out, span_id);
  append_trace_field(out, {&flags, 1});
  return out;
}

std::optional<TraceParent> parse_traceparent(std::string_view text) noexcept {
  if (text.size() < kTraceParentBytes || text[2] != '-' || text[35] != '-' || text[52] != '-')
    return std::nullopt;
  TraceParent parent;
  std::uint8_t version = 0;
  if (!read_trace_hex(text, {&version, 1}) || !read_trace_hex(text.substr(3), parent.trace_id) ||
      !read_trace_hex(text.substr(36), parent.span_id) ||
      !read_trace_hex(text.substr(53), {&parent.flags, 1})) {
    return std::nullopt;
  }
  // A later version may append fields.
  const bool ends =
      text.size() == kTraceParentBytes || (version > 0 && text[kTraceParentBytes] == '-');
  const TraceParent zero;
  if (!ends || version == 0xff || parent.trace_id == zero.trace_id ||
      parent.span_id == zero.span_id) {
    return std::nullopt;
  }
  return parent;
}

bool is_tracestate(std::string_view text) noexcept {
  return text.size() <= kTraceStateBytesMax &&
         std::ranges::all_of(text, [](char c) { return c == '\t' || (c >= ' ' && c <= '~'); });
}

std::string with_trace(std::string_view headers, std::string_view traceparent,
                       std::string_view tracestate) {
  const std::size_t needed = headers.size() + traceparent.size() + kTraceHeadroom;
  if (needed > kUserHeadersBytesMax || (!headers.empty() && !is_header_map(headers)))
    return std::string(headers);
  const Headers given = parse_headers(headers);
  if (given.traceparent) return std::string(headers);
  std::string out = with_text_header(headers, "traceparent", traceparent);
  const bool has_room = needed + tracestate.size() <= kUserHeadersBytesMax;
  if (tracestate.empty() || !given.tracestate.empty() || !has_room || !is_tracestate(tracestate))
    return out;
  return with_text_header(out, "tracestate", tracestate);
}

std::string with_new_parent(std::string_view headers, std::string_view traceparent) {
  if (!parse_headers(headers).traceparent) return with_trace(headers, traceparent, {});
  std::string kept;
  std::uint32_t count = 0;
  Cursor in(headers);
  for (std::uint32_t pairs = in.map(); pairs > 0 && in.ok(); --pairs) {
    const std::string_view key = in.raw();
    const std::string_view value = in.raw();
    if (Cursor(key).bytes(kHeadersBytesMax) == "traceparent") continue;
    kept.append(key).append(value);
    ++count;
  }
  std::string others;
  Writer(others).map(count);
  std::string out = with_text_header(others + kept, "traceparent", traceparent);
  return out.size() <= std::max<std::size_t>(headers.size(), kUserHeadersBytesMax)
             ? out
             : std::string(headers);
}

}  // namespace shardbus::wire
