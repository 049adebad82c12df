// Tells, asks and watches of the C API.
#include <utility>

#include "capi/boundary.hpp"
#include "shardbus/entity_ref.hpp"

// NOLINTNEXTLINE(readability-identifier-naming): declared by the C header
struct shardbus_buffer {
  std::string bytes;
};
// NOLINTNEXTLINE(readability-identifier-naming): declared by the C header
struct shardbus_watch {
  shardbus::RawWatch values;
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

struct ReplyFields {
  CauseText cause;
  std::string_view details;
};

thread_local const ReplyFields* reply_fields = nullptr;

ReplyCallback reply_callback(shardbus_reply_callback done, void* user) {
  required(done, "done");
  return [done, user](const ReplyView& reply) {
    const ReplyFields fields{cause_text(reply.ok() ? "" : reply.cause()),
                             reply.error == Errc::rejected ? reply.payload : ""};
    const ReplyFields* const outer = std::exchange(reply_fields, &fields);  // callbacks may nest
    done(user, static_cast<shardbus_errc>(reply.error),
         bytes_of(reply.ok() ? reply.payload : reply.text));
    reply_fields = outer;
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
  return capi::reply_fields == nullptr ? "" : capi::reply_fields->cause.data();
}

shardbus_bytes shardbus_reply_details() {
  return capi::bytes_of(capi::reply_fields == nullptr ? "" : capi::reply_fields->details);
}

shardbus_errc shardbus_watch_open(shardbus_caller* caller, const shardbus_message* read,
                                  shardbus_watch** out) {
  return capi::guarded([&] {
    *capi::required(out, "out") = nullptr;
    const capi::Sending checked(caller, read);
    *out = new shardbus_watch{{caller->via, checked.message}};
    return shardbus::Status();
  });
}

shardbus_errc shardbus_watch_next(shardbus_watch* watch, uint32_t timeout_ms,
                                  shardbus_buffer** out) {
  return capi::guarded([&] {
    *capi::required(out, "out") = nullptr;
    auto timeout = shardbus::milliseconds::max();
    capi::set_given(timeout, timeout_ms);
    auto buffer = std::make_unique<shardbus_buffer>();
    shardbus::Result<std::string> value = capi::required(watch, "watch")->values.next(timeout);
    if (!value) return value.error();
    buffer->bytes = std::move(*value);
    *out = buffer.release();
    return shardbus::Status();
  });
}

shardbus_errc shardbus_watch_next_async(shardbus_watch* watch, shardbus_reply_callback done,
                                        void* user) {
  return capi::guarded([&] {
    capi::required(watch, "watch")->values.next(capi::reply_callback(done, user));
    return shardbus::Status();
  });
}

shardbus_errc shardbus_watch_cancel(shardbus_watch* watch) {
  return capi::guarded([&] {
    capi::required(watch, "watch")->values.close();
    return shardbus::Status();
  });
}

void shardbus_watch_free(shardbus_watch* watch) {
  delete watch;
}

shardbus_bytes shardbus_buffer_bytes(const shardbus_buffer* buffer) {
  return buffer == nullptr ? shardbus_bytes{} : capi::bytes_of(buffer->bytes);
}

void shardbus_buffer_free(shardbus_buffer* buffer) {
  delete buffer;
}
