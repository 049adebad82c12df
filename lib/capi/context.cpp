// What the callbacks of a C entity can ask of the runtime.
#include "capi/hosting.hpp"

// NOLINTNEXTLINE(readability-identifier-naming): declared by the C header
struct shardbus_port {
  shardbus::AnyReplyPort port;
};

namespace shardbus::capi {
namespace {

// A value that is packed already.
struct Packed {
  std::string_view bytes;
  template <class Packer>
  void msgpack_pack(Packer& packer) const {
    packer.pack_bin_body(bytes.data(), static_cast<std::uint32_t>(bytes.size()));
  }
};

Status rejection_of(const char* name, shardbus_bytes details) {
  return Rejected(required(name, "name"), Packed{packed_value(details, "details")}).status();
}

template <class Call>
shardbus_errc with_entity(shardbus_context* context, Call call) {
  return guarded([&] {
    if (required(context, "context")->entity == nullptr)
      refuse("context", "is that of save, load, apply or view; call this in a handler");
    call(*context->entity);
    return Status();
  });
}

void set_timer(const Context& entity, const shardbus_timer& timer) {
  const std::string_view name = required(timer.name, "timer.name");
  const std::string_view method = required(timer.method, "timer.method");
  const milliseconds delay(std::min<std::uint64_t>(timer.delay_ms, INT64_MAX));
  const Packed payload{timer.payload.size == 0 ? pack_nothing()
                                               : view(timer.payload, "timer.payload")};
  if (timer.stored != 0) {
    timer.periodic != 0 ? entity.set_periodic_reminder(name, delay, method, payload)
                        : entity.set_reminder(name, delay, method, payload);
  } else {
    timer.periodic != 0 ? entity.set_periodic_timer(name, delay, method, payload)
                        : entity.set_timer(name, delay, method, payload);
  }
}

}  // namespace
}  // namespace shardbus::capi

namespace capi = shardbus::capi;

shardbus_errc shardbus_fail(shardbus_context* context, shardbus_errc code, const char* text) {
  (void)capi::guarded([&] {
    capi::required(context, "context")->failure = text == nullptr ? "" : text;
    return shardbus::Status();
  });
  return code;
}

shardbus_errc shardbus_reject(shardbus_context* context, const char* name, shardbus_bytes details) {
  const shardbus_errc invalid = capi::guarded([&] {
    const shardbus::Status rejection = capi::rejection_of(name, details);
    capi::required(context, "context")->failure = rejection.text();
    context->details = rejection.details();
    return shardbus::Status();
  });
  // As the handler's result, invalid_argument would blame the caller.
  return invalid == shardbus_ok
             ? shardbus_errc_rejected
             : shardbus_fail(context, shardbus_errc_handler_failed, shardbus_last_error());
}

shardbus_errc shardbus_set_result(shardbus_context* context, shardbus_bytes result) {
  return capi::guarded([&] {
    capi::required(context, "context")->result = capi::view(result, "result");
    return shardbus::Status();
  });
}

shardbus_bytes shardbus_entity_id(const shardbus_context* context) {
  if (context == nullptr || context->entity == nullptr) return {};
  return capi::bytes_of(context->entity->id());
}

shardbus_caller* shardbus_context_caller(shardbus_context* context) {
  if (context == nullptr || context->entity == nullptr) return nullptr;
  context->caller.via = context->entity->messenger();
  return &context->caller;
}

shardbus_errc shardbus_passivate(shardbus_context* context) {
  return capi::with_entity(context, [](const shardbus::Context& entity) { entity.passivate(); });
}

shardbus_errc shardbus_keep_port(shardbus_context* context, shardbus_port** out) {
  return capi::guarded([&] {
    *capi::required(out, "out") = nullptr;
    if (capi::required(context, "context")->port == nullptr)
      capi::refuse("context", "has no message; call this in `handle`");
    *out = new shardbus_port{context->port->keep()};
    context->port_kept = true;
    return shardbus::Status();
  });
}

shardbus_errc shardbus_port_answer(shardbus_port* port, shardbus_errc code, shardbus_bytes result) {
  return capi::guarded([&] {
    const std::unique_ptr<shardbus_port> owned(capi::required(port, "port"));
    const std::string_view bytes = capi::view(result, "result");
    if (code < 0 || code > UINT16_MAX) capi::refuse("code", "is no error number");
    if (code != shardbus_ok) {
      return shardbus::ReplyPort<int>(owned->port).fail(static_cast<shardbus::Errc>(code), bytes);
    }
    if (!owned->port.valid()) return shardbus::Status();  // of a tell
    return owned->port.state()->answer({shardbus::Errc::ok, {}, bytes});
  });
}

shardbus_errc shardbus_port_reject(shardbus_port* port, const char* name, shardbus_bytes details) {
  return capi::guarded([&] {
    const std::unique_ptr<shardbus_port> owned(capi::required(port, "port"));
    const shardbus::Status rejection = capi::rejection_of(name, details);
    if (!owned->port.valid()) return shardbus::Status();  // of a tell
    return owned->port.state()->answer(shardbus::ReplyView::of(rejection));
  });
}

shardbus_errc shardbus_set_timer(shardbus_context* context, const shardbus_timer* timer) {
  return capi::with_entity(context, [timer](const shardbus::Context& entity) {
    capi::set_timer(entity, capi::read_sized(timer, "timer"));
  });
}

shardbus_errc shardbus_cancel_timer(shardbus_context* context, const shardbus_timer* timer) {
  return capi::with_entity(context, [timer](const shardbus::Context& entity) {
    const shardbus_timer read = capi::read_sized(timer, "timer");
    const std::string_view name = capi::required(read.name, "timer.name");
    read.stored != 0 ? entity.cancel_reminder(name) : entity.cancel_timer(name);
  });
}

shardbus_errc shardbus_emit(shardbus_context* context, shardbus_bytes event) {
  return capi::with_entity(context, [event](const shardbus::Context& entity) {
    entity.emit_bytes(std::string(capi::view(event, "event")));
  });
}

shardbus_errc shardbus_revision(shardbus_context* context, uint64_t* out) {
  return capi::with_entity(context, [out](const shardbus::Context& entity) {
    *capi::required(out, "out") = entity.revision();
  });
}

shardbus_errc shardbus_erase(shardbus_context* context) {
  return capi::with_entity(context, [](const shardbus::Context& entity) { entity.erase(); });
}
