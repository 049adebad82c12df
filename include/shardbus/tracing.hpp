// Spans of handled messages, and the settings that control them.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <functional>
#include <string>

namespace shardbus {

// One message at its entity, from its arrival on the owner until its handler has ended.
struct TraceSpan {
  std::array<std::uint8_t, 16> trace_id{};
  std::array<std::uint8_t, 8> span_id{};
  std::array<std::uint8_t, 8> parent_id{};  // all zero: the trace starts here
  std::string tracestate{};
  std::chrono::system_clock::time_point start{};
  std::chrono::nanoseconds duration{};
  std::chrono::nanoseconds wait{};  // the part of `duration` before the handler started
  std::string cluster{};
  std::string node{};
  std::string type{};
  std::uint32_t shard = 0;
  std::string id{};
  std::string method{};
  bool is_ask = false;
  std::string error{};  // why it was refused or its handler threw; empty: neither
  // Instead, it is the child of such a span, from the handler's end to the end of the commit that
  // follows. `method` is "$commit", and `wait` is the part before the commit was sent.
  bool is_commit = false;
};

// Called on the polling thread, one span at a time. Must not block or call the library; what it
// throws is logged. `OtlpExporter` in http.hpp provides one.
using SpanSink = std::function<void(TraceSpan span)>;

struct TracingOptions {
  // Empty: no spans are recorded, but trace context is still passed on.
  SpanSink sink{};
  // Share of callers' messages without a `traceparent` that start a trace; 0..1. A message with one
  // is recorded if that says it is sampled.
  double sample_ratio = 0;
};

}  // namespace shardbus
