// The trace that a message belongs to, while it waits and while it is handled.
#pragma once

#include <optional>
#include <string>

#include "base/time.hpp"
#include "shardbus/message.hpp"
#include "shardbus/tracing.hpp"
#include "wire/trace_context.hpp"

namespace shardbus::runtime {

struct MessageTrace {
  // Returns `message` as a child of this one. Its headers point into `storage`.
  [[nodiscard]] Outgoing pass_on(Outgoing message, std::string& storage) const {
    message.headers = storage = wire::with_trace(message.headers, traceparent, tracestate);
    return message;
  }

  // For a reply that its handler sends.
  void note_reply(const ReplyAddress& to, const ReplyView& reply) {
    if (!reply.ok() && to == caller) error = Status(reply.error, std::string(reply.text)).message();
  }

  // For the messages that its handler sends. Handler threads read these two.
  std::string traceparent;
  std::string tracestate;
  std::optional<TraceSpan> span;  // none: the context is only passed on
  Time arrived{};
  // These belong to the handler while it runs.
  ReplyAddress caller{};
  std::string error{};
};

}  // namespace shardbus::runtime
