#include "http/otlp_encoding.hpp"

#include <algorithm>
#include <protozero/pbf_writer.hpp>

#include "http/text.hpp"
#include "shardbus/version.hpp"

namespace shardbus::http {

namespace {

using Message = protozero::pbf_writer;

// Field numbers of opentelemetry-proto, by message.
namespace otlp {
enum Request : std::uint8_t { resource_spans = 1 };
enum ResourceSpans : std::uint8_t { resource = 1, scope_spans = 2 };
enum Resource : std::uint8_t { resource_attributes = 1 };
enum ScopeSpans : std::uint8_t { scope = 1, spans = 2 };
enum Scope : std::uint8_t { scope_name = 1, scope_version = 2 };
enum KeyValue : std::uint8_t { key = 1, value = 2 };
enum AnyValue : std::uint8_t { string_value = 1, int_value = 3 };
enum Span : std::uint8_t {
  trace_id = 1,
  span_id = 2,
  trace_state = 3,
  parent_span_id = 4,
  name = 5,
  kind = 6,
  start_time = 7,
  end_time = 8,
  attributes = 9,
  status = 15
};
enum Status : std::uint8_t { message = 2, code = 3 };
constexpr int kKindServer = 2;
constexpr int kKindClient = 3;
constexpr int kKindConsumer = 5;
constexpr int kStatusError = 2;
}  // namespace otlp

void add_attribute(Message& to, std::uint32_t field, const char* key, std::string_view text) {
  Message pair(to, field);
  pair.add_string(otlp::key, key);
  Message(pair, otlp::value).add_string(otlp::string_value, as_utf8(text));
}

void add_attribute(Message& to, std::uint32_t field, const char* key, std::int64_t number) {
  Message pair(to, field);
  pair.add_string(otlp::key, key);
  Message(pair, otlp::value).add_int64(otlp::int_value, number);
}

void add_id(Message& to, std::uint32_t field, std::span<const std::uint8_t> id) {
  if (std::ranges::any_of(id, [](std::uint8_t byte) { return byte != 0; }))
    to.add_bytes(field, std::string(id.begin(), id.end()));
}

void add_span(Message& to, const TraceSpan& span) {
  Message out(to, otlp::spans);
  add_id(out, otlp::trace_id, span.trace_id);
  add_id(out, otlp::span_id, span.span_id);
  out.add_string(otlp::trace_state, as_utf8(span.tracestate));
  add_id(out, otlp::parent_span_id, span.parent_id);
  out.add_string(otlp::name, as_utf8(span.type + "/" + span.method));
  const int of_message = span.is_ask ? otlp::kKindServer : otlp::kKindConsumer;
  out.add_enum(otlp::kind, span.is_commit ? otlp::kKindClient : of_message);
  const std::chrono::nanoseconds start = span.start.time_since_epoch();
  out.add_fixed64(otlp::start_time, static_cast<std::uint64_t>(start.count()));
  out.add_fixed64(otlp::end_time, static_cast<std::uint64_t>((start + span.duration).count()));
  add_attribute(out, otlp::attributes, "shardbus.type", span.type);
  add_attribute(out, otlp::attributes, "shardbus.id", span.id);
  add_attribute(out, otlp::attributes, "shardbus.method", span.method);
  add_attribute(out, otlp::attributes, "shardbus.shard", std::int64_t{span.shard});
  add_attribute(out, otlp::attributes, "shardbus.node", span.node);
  add_attribute(out, otlp::attributes, "shardbus.wait_ns", std::int64_t{span.wait.count()});
  if (span.error.empty()) return;
  Message status(out, otlp::status);
  status.add_string(otlp::message, as_utf8(span.error));
  status.add_enum(otlp::code, otlp::kStatusError);
}

void add_node_spans(Message& to, const OtlpResource& given, std::span<const TraceSpan> spans) {
  Message out(to, otlp::resource_spans);
  {
    Message resource(out, otlp::resource);
    OtlpResource attributes = given;
    attributes.emplace("service.instance.id", spans[0].node);
    attributes.emplace("shardbus.cluster", spans[0].cluster);
    for (const auto& [name, value] : attributes)
      add_attribute(resource, otlp::resource_attributes, as_utf8(name).c_str(), value);
  }
  Message scoped(out, otlp::scope_spans);
  {
    Message scope(scoped, otlp::scope);
    scope.add_string(otlp::scope_name, "shardbus");
    scope.add_string(otlp::scope_version, kVersion);
  }
  for (const TraceSpan& span : spans) add_span(scoped, span);
}

}  // namespace

// Several nodes of one process may share an exporter.
std::string encode_otlp(const OtlpResource& given, std::span<const TraceSpan> spans) {
  std::string bytes;
  Message request(bytes);
  while (!spans.empty()) {
    const auto other = std::ranges::find_if(spans, [&](const TraceSpan& span) {
      return span.node != spans[0].node || span.cluster != spans[0].cluster;
    });
    add_node_spans(request, given, {spans.begin(), other});
    spans = {other, spans.end()};
  }
  return bytes;
}

}  // namespace shardbus::http
