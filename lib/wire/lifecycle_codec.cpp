#include "wire/lifecycle_codec.hpp"

#include "wire/fields.hpp"

namespace shardbus::wire {

namespace {

using std::chrono::milliseconds;

enum class RecordKind : std::uint8_t { timer, operation };

template <class Enum>
void write_enum_number(Writer& out, Enum value) {
  out.uint(static_cast<std::uint64_t>(value));
}

template <class Enum>
Enum read_enum_number(Cursor& in, Enum last) {
  return static_cast<Enum>(in.uint(static_cast<std::uint64_t>(last)));
}

void write_delay(Writer& out, Duration delay) {
  const auto rounded = std::chrono::ceil<milliseconds>(delay);
  out.uint(static_cast<std::uint64_t>(std::clamp(rounded, {}, kLongestDelay).count()));
}

milliseconds read_delay(Cursor& in, milliseconds longest = kLongestDelay) {
  const std::uint64_t count = in.uint(static_cast<std::uint64_t>(longest.count()));
  return milliseconds(in.ok() ? count : 0);
}

// A handler may run for days, but sums of such times must not overflow.
std::chrono::microseconds read_handler_time(Cursor& in) {
  return std::min<std::chrono::microseconds>(std::chrono::microseconds(in.uint()),
                                             std::chrono::hours(24));
}

void write_turn_head(Writer& out, Kind kind, const TurnHead& head, std::size_t more) {
  out.envelope(kind, 4 + more);
  out.uint(head.turn);
  out.uint(head.activation);
  out.str(head.type);
  out.bin(head.id);
}

Cursor read_turn_head(const Envelope& in, TurnHead& out, std::uint32_t more) {
  Cursor from = body_of(in, 4 + more);
  out.turn = from.uint();
  out.activation = from.uint();
  out.type = from.text(kTypeBytesMax);
  out.id = from.bytes(kEntityIdBytesMax);
  return from;
}

std::optional<std::string_view> read_optional_bytes(Cursor& in) {
  if (in.take_nil()) return std::nullopt;
  return in.bytes(kPayloadBytesMax);
}

void write_timer(Writer& out, const TimerSpec& timer) {
  out.bin(timer.name);
  write_delay(out, timer.delay);
  write_delay(out, timer.period);
  out.str(timer.method);
  out.bin(timer.payload);
}

constexpr std::pair<std::string_view, milliseconds LifecycleOptions::*> kDelayKeys[] = {
    {"idle_timeout_ms", &LifecycleOptions::idle_timeout},
    {"restart_backoff_ms", &LifecycleOptions::restart_backoff},
    {"restart_backoff_max_ms", &LifecycleOptions::restart_backoff_max},
    {"slow_handler_ms", &LifecycleOptions::slow_handler}};

// The keys of WORKERS.md.
bool read_deployment_key(Cursor& in, std::string_view key, Behaviour& out) {
  if (key == "version") {
    out.version = in.narrow<std::uint32_t>();
  } else if (key == "handlers") {
    read_list(in, kBatchMax, out.handlers.emplace(),
              [&](std::string& name) { name = in.text(kMethodBytesMax); });
  } else if (key == "description") {
    out.description = in.bytes(kPayloadBytesMax);
  } else if (key == "port_wait_ms") {
    out.port_wait = read_delay(in);
  } else if (key == "on_dead_letter") {
    out.lifecycle.on_dead_letter = in.text(kMethodBytesMax);
  } else if (key == "redelivery") {
    read_list(in, kBatchMax, out.lifecycle.redelivery, [&](Redelivery& policy) {
      read_array(in, 4, [&] {
        policy.method = in.text(kMethodBytesMax);
        policy.max_attempts = in.narrow<std::uint32_t>();
        policy.backoff = read_delay(in);
        policy.max_backoff = read_delay(in);
      });
    });
  } else {
    return false;
  }
  return true;
}

std::size_t deployment_keys(const Behaviour& behaviour) {
  const LifecycleOptions& options = behaviour.lifecycle;
  if (behaviour.handlers) return 4;
  return behaviour.version != 0 || !options.on_dead_letter.empty() || !options.redelivery.empty()
             ? 3
             : 0;
}

void write_deployment_keys(Writer& out, const Behaviour& behaviour) {
  out.str("version");
  out.uint(behaviour.version);
  out.str("on_dead_letter");
  out.str(behaviour.lifecycle.on_dead_letter);
  out.str("redelivery");
  out.array(behaviour.lifecycle.redelivery.size());
  for (const Redelivery& policy : behaviour.lifecycle.redelivery) {
    out.array(4);
    out.str(policy.method);
    out.uint(policy.max_attempts);
    write_delay(out, policy.backoff);
    write_delay(out, policy.max_backoff);
  }
  if (!behaviour.handlers) return;
  out.str("handlers");
  out.array(behaviour.handlers->size());
  for (const std::string& name : *behaviour.handlers) out.str(name);
}

bool read_behaviour_key(Cursor& in, std::string_view key, Behaviour& out) {
  LifecycleOptions& options = out.lifecycle;
  for (const auto& [name, field] : kDelayKeys) {
    if (key != name) continue;
    options.*field = read_delay(in);
    return true;
  }
  if (key == "max_active") {
    options.max_active = in.narrow<std::uint32_t>();
  } else if (key == "max_concurrency") {
    options.max_concurrency = in.narrow<std::uint32_t>();
  } else if (key == "eviction") {
    options.eviction = read_enum_number(in, Eviction::segmented_lru);
  } else if (key == "on_failure") {
    options.on_failure = read_enum_number(in, OnFailure::restart);
  } else if (key == "operation_window") {
    options.operation_window = in.narrow<std::uint32_t>();
  } else if (key == "mailbox_messages") {
    out.mailbox_messages = in.narrow<std::uint32_t>();
  } else if (key == "persistence") {
    out.persistence = read_enum_number(in, Persistence::events);
  } else if (key == "reads") {
    out.durability.reads = read_enum_number(in, Reads::leased);
  } else if (key == "keep_events") {
    out.durability.keep_events = static_cast<std::int64_t>(in.uint());
  } else if (key == "view") {
    out.view = in.boolean();
  } else if (key == "activation_hook" || key == "deactivation_hook") {
    (key == "activation_hook" ? out.activation_hook : out.deactivation_hook) = in.boolean();
  } else if (key == "remember") {
    out.remember = in.boolean();
  } else if (key == "singletons") {
    read_list(in, kBatchMax, options.singletons,
              [&](std::string& id) { id = in.bytes(kEntityIdBytesMax); });
  } else if (key == "methods") {
    read_list(in, kBatchMax, out.methods, [&](MethodOptions& method) {
      const std::uint32_t items = in.array();
      if (items < 3) return in.fail();
      method.name = in.text(kMethodBytesMax);
      method.access = read_enum_number(in, MethodAccess::reentrant);
      method.batch = in.narrow<std::uint32_t>();
      method.coalesce = items > 3 && in.boolean();
      if (items > 4) in.skip(items - 4);
    });
  } else {
    return read_deployment_key(in, key, out);
  }
  return true;
}

void write_method_options(Writer& out, const std::vector<MethodOptions>& methods) {
  out.array(methods.size());
  for (const MethodOptions& method : methods) {
    out.array(method.coalesce ? 4 : 3);
    out.str(method.name);
    write_enum_number(out, method.access);
    out.uint(method.batch);
    if (method.coalesce) out.boolean(true);
  }
}

void write_behaviour(Writer& out, const Behaviour& behaviour) {
  const LifecycleOptions& options = behaviour.lifecycle;
  const bool stored = behaviour.persistence != Persistence::none || behaviour.remember ||
                      behaviour.durability.reads != Reads::checked;
  const bool trims = behaviour.durability.keep_events >= 0;
  out.map(std::size(kDelayKeys) + 7 + (stored ? 3 : 0) + (trims ? 1 : 0) +
          (behaviour.view ? 1 : 0) + (options.max_concurrency > 0 ? 1 : 0) +
          (behaviour.deactivation_hook ? 1 : 0) + (behaviour.description.empty() ? 0 : 1) +
          (behaviour.activation_hook ? 1 : 0) + (behaviour.port_wait ? 1 : 0) +
          deployment_keys(behaviour));
  if (behaviour.port_wait) {
    out.str("port_wait_ms");
    write_delay(out, *behaviour.port_wait);
  }
  if (!behaviour.description.empty()) {
    out.str("description");
    out.bin(behaviour.description);
  }
  if (deployment_keys(behaviour) > 0) write_deployment_keys(out, behaviour);
  if (options.max_concurrency > 0) {
    out.str("max_concurrency");
    out.uint(options.max_concurrency);
  }
  if (stored) {
    out.str("persistence");
    write_enum_number(out, behaviour.persistence);
    out.str("reads");
    write_enum_number(out, behaviour.durability.reads);
    out.str("remember");
    out.boolean(behaviour.remember);
  }
  if (behaviour.view) {
    out.str("view");
    out.boolean(true);
  }
  if (behaviour.activation_hook) {
    out.str("activation_hook");
    out.boolean(true);
  }
  if (behaviour.deactivation_hook) {
    out.str("deactivation_hook");
    out.boolean(true);
  }
  if (trims) {
    out.str("keep_events");
    out.uint(static_cast<std::uint64_t>(behaviour.durability.keep_events));
  }
  for (const auto& [name, field] : kDelayKeys) {
    out.str(name);
    write_delay(out, options.*field);
  }
  out.str("max_active");
  out.uint(options.max_active);
  out.str("eviction");
  write_enum_number(out, options.eviction);
  out.str("on_failure");
  write_enum_number(out, options.on_failure);
  out.str("operation_window");
  out.uint(options.operation_window);
  out.str("mailbox_messages");
  out.uint(behaviour.mailbox_messages);
  out.str("singletons");
  out.array(options.singletons.size());
  for (const std::string& id : options.singletons) out.bin(id);
  out.str("methods");
  write_method_options(out, behaviour.methods);
}

}  // namespace

void encode(std::string& out, const Invoke& invoke) {
  Writer to(out);
  write_turn_head(to, Kind::invoke, invoke.head, 2);
  to.boolean(invoke.concurrent);
  to.array(invoke.calls.size());
  for (const Call& call : invoke.calls) {
    to.array(5);
    write_correlation(to, call.correlation);
    to.str(call.method);
    to.uint(call.time_left_ms);
    call.headers.empty() ? to.nil() : to.raw(call.headers);
    to.bin(call.payload);
  }
}

Errc decode(const Envelope& in, Invoke& out) {
  Cursor from = read_turn_head(in, out.head, 2);
  out.concurrent = from.boolean();
  read_list(from, kFrameBytesMax, out.calls, [&](Call& call) {
    read_array(from, 5, [&] {
      call.correlation = read_correlation(from);
      call.method = from.text(kMethodBytesMax);
      call.time_left_ms = from.narrow<std::uint32_t>();
      if (!from.take_nil()) call.headers = from.raw();
      call.payload = from.bytes(kPayloadBytesMax);
    });
  });
  return from.error();
}

void encode(std::string& out, const Activate& activate) {
  Writer to(out);
  const bool extended = activate.mode != ActivateMode::full;
  write_turn_head(to, Kind::activate, activate.head, extended ? 2 : 1);
  activate.state ? to.bin(*activate.state) : to.nil();
  if (extended) write_enum_number(to, activate.mode);
}

Errc decode(const Envelope& in, Activate& out) {
  Cursor from = read_turn_head(in, out.head, 1);
  out.state = read_optional_bytes(from);
  if (in.body_items > 5) out.mode = read_enum_number(from, ActivateMode::resume);
  return from.error();
}

void encode(std::string& out, const Deactivate& deactivate) {
  Writer to(out);
  const bool extended = deactivate.state_limit > 0;
  write_turn_head(to, Kind::deactivate, deactivate.head, extended ? 3 : 1);
  write_enum_number(to, deactivate.reason);
  if (!extended) return;
  to.uint(deactivate.state_limit);
  to.boolean(deactivate.keep);
}

Errc decode(const Envelope& in, Deactivate& out) {
  Cursor from = read_turn_head(in, out.head, 1);
  out.reason = read_enum_number(from, StopReason::failed);
  if (in.body_items > 6) {
    out.state_limit = from.uint();
    out.keep = from.boolean();
  }
  return from.error();
}

void encode(std::string& out, const TestClock& clock) {
  Writer to(out);
  to.envelope(Kind::clock, 2);
  to.uint(clock.unix_ms);
  to.uint(clock.flush);
}

Errc decode(const Envelope& in, TestClock& out) {
  Cursor from = body_of(in, 2);
  out.unix_ms = from.uint();
  out.flush = from.uint();
  return from.error();
}

void encode(std::string& out, const Cancel& cancel) {
  Writer to(out);
  to.envelope(Kind::cancel, 2);
  to.uint(cancel.activation);
  to.boolean(cancel.discard);
}

Errc decode(const Envelope& in, Cancel& out) {
  Cursor from = body_of(in, 2);
  out.activation = from.uint();
  out.discard = from.boolean();
  return from.error();
}

void encode(std::string& out, const Completed& completed) {
  Writer to(out);
  to.envelope(Kind::completed, completed.releases.empty() ? 1 : 2);
  to.array(completed.entries.size());
  for (const Completed::Entry& entry : completed.entries) {
    to.array(entry.elapsed ? 4 : 3);
    to.uint(entry.turn);
    write_enum_number(to, entry.outcome);
    entry.data ? to.bin(*entry.data) : to.nil();
    if (entry.elapsed) to.uint(static_cast<std::uint64_t>(entry.elapsed->count()));
  }
  if (completed.releases.empty()) return;
  to.array(completed.releases.size());
  for (const Completed::Release& release : completed.releases) {
    to.array(2);
    to.uint(release.turn);
    to.uint(static_cast<std::uint64_t>(release.held.count()));
  }
}

Errc decode(const Envelope& in, Completed& out) {
  Cursor from = body_of(in, 1);
  read_list(from, kFrameBytesMax, out.entries, [&](Completed::Entry& entry) {
    const std::uint32_t items = from.array();
    if (items < 3) return from.fail();
    entry.turn = from.uint();
    entry.outcome = read_enum_number(from, TurnOutcome::refused);
    entry.data = read_optional_bytes(from);
    if (items == 3) return;
    Cursor time(from.raw());  // a worker without the feature may have anything here
    entry.elapsed = read_handler_time(time);
    if (!time.ok()) entry.elapsed.reset();
    if (items > 4) from.skip(items - 4);
  });
  if (in.body_items < 2 || !from.ok()) return from.error();
  Cursor more(from.raw());
  read_list(more, kFrameBytesMax, out.releases, [&](Completed::Release& release) {
    read_array(more, 2, [&] { release = {more.uint(), read_handler_time(more)}; });
  });
  if (!more.ok()) out.releases.clear();
  return from.error();
}

void encode(std::string& out, const EffectRequest& request) {
  Writer to(out);
  to.envelope(Kind::effect, 7);
  to.uint(request.activation);
  write_enum_number(to, request.effect.kind);
  write_timer(to, request.effect.timer);
}

Errc decode(const Envelope& in, EffectRequest& out) {
  Cursor from = body_of(in, 7);
  out.activation = from.uint();
  out.effect.kind = read_enum_number(from, Effect::Kind::keep);
  read_timer(from, out.effect.timer);
  return from.error();
}

void read_timer(Cursor& in, TimerSpec& out, milliseconds longest) {
  out.name = in.bytes(kTimerNameBytesMax);
  out.delay = read_delay(in, longest);
  out.period = read_delay(in, longest);
  out.method = in.text(kMethodBytesMax);
  out.payload = in.bytes(kPayloadBytesMax);
}

void write_behaviours(Writer& out, const std::map<std::string, Behaviour>& behaviours) {
  out.map(behaviours.size());
  for (const auto& [type, behaviour] : behaviours) {
    out.str(type);
    write_behaviour(out, behaviour);
  }
}

void read_behaviours(Cursor& in, std::map<std::string, Behaviour>& out) {
  read_map(in, [&](std::string_view type) {
    if (out.size() >= kTypesMax) in.fail(Errc::too_large);
    Behaviour& behaviour = out[std::string(type)];
    read_map(in, [&](std::string_view key) { return read_behaviour_key(in, key, behaviour); });
    return true;
  });
}

std::vector<std::string> encode_records(const ShardRecords& records) {
  std::vector<std::string> chunks;
  const auto begin = [&](RecordKind kind, const std::string& entity, std::size_t bytes) {
    if (chunks.empty() || chunks.back().size() + bytes > kFlushBytes) chunks.emplace_back();
    Writer to(chunks.back());
    to.array(7);
    write_enum_number(to, kind);
    to.bin(entity);
    return to;
  };
  for (const SavedTimer& saved : records.timers) {
    Writer to = begin(RecordKind::timer, saved.entity, saved.timer.payload.size());
    write_timer(to, saved.timer);
  }
  for (const SavedOperation& saved : records.operations) {
    Writer to = begin(RecordKind::operation, saved.entity, saved.reply.size());
    to.bin(saved.id);
    to.uint(saved.fingerprint);
    write_delay(to, saved.age);
    write_enum_number(to, saved.code);
    to.bin(saved.reply);
  }
  return chunks;
}

Errc decode_records(std::string_view chunk, ShardRecords& out) {
  Cursor in(chunk);
  while (in.ok() && in.remaining() > 0) {
    read_array(in, 7, [&] {
      const RecordKind kind = read_enum_number(in, RecordKind::operation);
      const std::string_view entity = in.bytes(kEntityIdBytesMax);
      if (kind == RecordKind::timer) {
        out.timers.emplace_back().entity = entity;
        return read_timer(in, out.timers.back().timer);
      }
      SavedOperation& saved = out.operations.emplace_back();
      saved.entity = entity;
      saved.id = in.bytes(kEntityIdBytesMax);
      saved.fingerprint = in.uint();
      saved.age = read_delay(in);
      saved.code = static_cast<Errc>(in.narrow<std::uint16_t>());
      saved.reply = in.bytes(kPayloadBytesMax);
    });
  }
  return in.error();
}

}  // namespace shardbus::wire
