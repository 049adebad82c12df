#include "runtime/entity/tracer.hpp"

#include <cmath>
#include <span>

#include "runtime/shared/user_code.hpp"
#include "wire/headers.hpp"
#include "wire/trace_context.hpp"

namespace shardbus::runtime {

namespace {

void fill_trace_id(Random& random, std::span<std::uint8_t> id) {
  std::uint64_t word = 0;
  for (std::size_t i = 0; i < id.size(); ++i) {
    if (i % 8 == 0) word = random.next();
    id[i] = static_cast<std::uint8_t>(word >> (8 * (i % 8)));
  }
  if (id[0] == 0) id[0] = 1;  // all zero is invalid
}

}  // namespace

Tracer::Tracer(DataContext& context) : context_(context), random_(context.config.trace_seed) {
  draw_next_root();
}

// The gaps are geometric, which gives every message the same chance without a draw for each.
void Tracer::draw_next_root() {
  const TracingOptions& options = context_.config.tracing;
  if (!options.sink || options.sample_ratio <= 0) return;
  const double uniform = static_cast<double>((random_.next() >> 11) + 1) * 0x1.0p-53;
  const double gap = std::log(uniform) / std::log1p(-options.sample_ratio);
  until_root_ = 1 + static_cast<std::uint64_t>(std::clamp(gap, 0.0, 0x1.0p62));
}

bool Tracer::starts_trace(const wire::Message& message) {
  draw_next_root();
  // The message that made an entity send this one has had its chance.
  return (message.flags & wire::kFlagFromEntity) == 0;
}

void Tracer::begin(const EntityShard& shard, Letter& letter) {
  const wire::Message& message = letter.message();
  const wire::Headers headers = wire::parse_headers(message.headers);
  const auto given = wire::parse_traceparent(headers.traceparent.value_or(""));
  wire::TraceParent own = given.value_or(wire::TraceParent{.flags = 1});
  if (!given) fill_trace_id(random_, own.trace_id);
  letter.trace = std::make_unique<MessageTrace>();
  MessageTrace& trace = *letter.trace;
  if (given && wire::is_tracestate(headers.tracestate)) trace.tracestate = headers.tracestate;
  if (own.sampled() && context_.config.tracing.sink) {
    const auto parent = own.span_id;
    fill_trace_id(random_, own.span_id);
    trace.arrived = context_.exact_time();
    trace.span = TraceSpan{.trace_id = own.trace_id,
                           .span_id = own.span_id,
                           .parent_id = parent,
                           .tracestate = trace.tracestate,
                           .start = context_.config.wall_clock(),
                           .cluster = context_.config.cluster,
                           .node = context_.config.self.name,
                           .type = shard.kind.info->name,
                           .shard = shard.id.value,
                           .id = std::string(message.id),
                           .method = std::string(message.method),
                           .is_ask = message.kind == wire::Kind::ask && !letter.traits.outbox};
  }
  trace.traceparent = own.text();
}

MessageTrace Tracer::begin_commit(TraceSpan message) {
  MessageTrace trace;
  trace.arrived = context_.exact_time();
  TraceSpan& span = trace.span.emplace(std::move(message));
  span.parent_id = span.span_id;
  fill_trace_id(random_, span.span_id);
  span.start = context_.config.wall_clock();
  span.method = "$commit";
  span.is_commit = true;
  return trace;
}

void Tracer::record(MessageTrace& trace, Time started, std::string_view error) {
  std::optional<TraceSpan> span = std::exchange(trace.span, std::nullopt);
  if (!span) return;
  const Time now = std::max(context_.exact_time(), trace.arrived);
  span->duration = now - trace.arrived;
  span->wait = std::clamp(started, trace.arrived, now) - trace.arrived;
  span->error = (error.empty() ? trace.error : error).substr(0, wire::kTextBytesMax);
  const std::string failure = failure_of([&] { context_.config.tracing.sink(std::move(*span)); });
  if (!failure.empty())
    context_.listener->log(LogLevel::error, "api.callback_threw", "span sink: error=" + failure);
}

}  // namespace shardbus::runtime
