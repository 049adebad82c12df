// Tells and asks of the C API.
#include <utility>

#include "capi/boundary.hpp"
#include "shardbus/entity_ref.hpp"

// NOLINTNEXTLINE(readability-identifier-naming): declared by the C header
struct shardbus_buffer {
  std::string bytes;
};

namespace shardbus::capi {
namespace {

struct Sending {
  Sending(shardbus_caller* caller, const shardbus_message* given)
      : via(required(caller, "caller")->via) {
    const shardbus_message read = read_sized(given, "message");
    message = {required(read.type, "message.type"), view(read.id, "message.id"),
               required(read.method, "message.method"), view(read.payload, "message.payload")};
    timeout = milliseconds(read.timeout_ms);
    if (read.operation != nullptr) via = detail::with_operation(via, read.operation);
    if (read.retry != 0) via = detail::with_retry(via, {});
    if (read.traceparent != nullptr)
      via = detail::with_trace(via, read.traceparent,
                               read.tracestate == nullptr ? "" : read.tracestate);
  }
  [[nodiscard]] milliseconds ask_timeout() const {
    return timeout.count() == 0 ? kDefaultAskTimeout : timeout;
  }

  std::shared_ptr<Messenger> via;
  Outgoing message{};
  milliseconds timeout{};
};

thread_local const char* reply_cause = "";

ReplyCallback reply_callback(shardbus_reply_callback done, void* user) {
  required(done, "done");
  return [done, user](const ReplyView& reply) {
    const CauseText cause = cause_text(reply.ok() ? "" : reply.cause());
    const char* const outer = std::exchange(reply_cause, cause.data());  // callbacks may nest
    done(user, static_cast<shardbus_errc>(reply.error),
         bytes_of(reply.ok() ? reply.payload : reply.text));
    reply_cause = outer;
  };
}

}  // namespace
}  // namespace shardbus::capi

namespace capi = shardbus::capi;

shardbus_errc shardbus_tell(shardbus_caller* caller, const shardbus_message* message) {
  return capi::guarded([&] {
    const capi::Sending tell(caller, message);
    if (tell.timeout.count() == 0) return tell.via->tell(tell.message);
    return shardbus::detail::tell_wait(*tell.via, tell.message, tell.timeout);
  });
}

shardbus_errc shardbus_ask(shardbus_caller* caller, const shardbus_message* message,
                           shardbus_buffer** out) {
  if (out != nullptr) *out = nullptr;
  return capi::guarded([&] {
    const capi::Sending ask(caller, message);
    auto buffer = std::make_unique<shardbus_buffer>();  // first: an error here has had no effect
    shardbus::Result<std::string> reply = ask.via->ask_and_wait(ask.message, ask.ask_timeout());
    if (!reply) return reply.error();
    buffer->bytes = std::move(*reply);
    if (out != nullptr) *out = buffer.release();
    return shardbus::Status();
  });
}

shardbus_errc shardbus_ask_async(shardbus_caller* caller, const shardbus_message* message,
                                 shardbus_reply_callback done, void* user) {
  return capi::guarded([&] {
    const capi::Sending ask(caller, message);
    ask.via->ask(ask.message, ask.ask_timeout(), capi::reply_callback(done, user));
    return shardbus::Status();
  });
}

shardbus_errc shardbus_enqueue(shardbus_caller* caller, const shardbus_message* message) {
  return capi::guarded([&] {
    const capi::Sending tell(caller, message);
    const auto stored =
        shardbus::detail::enqueuing(tell.via)->ask_and_wait(tell.message, tell.ask_timeout());
    return stored ? shardbus::Status() : stored.error();
  });
}

shardbus_errc shardbus_enqueue_async(shardbus_caller* caller, const shardbus_message* message,
                                     shardbus_reply_callback done, void* user) {
  return capi::guarded([&] {
    const capi::Sending tell(caller, message);
    shardbus::detail::enqueuing(tell.via)->ask(tell.message, tell.ask_timeout(),
                                               capi::reply_callback(done, user));
    return shardbus::Status();
  });
}

const char* shardbus_reply_cause() {
  return capi::reply_cause;
}

shardbus_bytes shardbus_buffer_bytes(const shardbus_buffer* buffer) {
  return buffer == nullptr ? shardbus_bytes{} : capi::bytes_of(buffer->bytes);
}

void shardbus_buffer_free(shardbus_buffer* buffer) {
  delete buffer;
}
