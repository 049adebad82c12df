// `Context`: an entity's identity, and what its handlers can ask of the runtime.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "shardbus/awaitables.hpp"
#include "shardbus/entity_ref.hpp"
#include "shardbus/values/stored.hpp"

namespace shardbus {

// The C++ type of an event that Context::emit was given.
struct EmittedType {
  std::string_view name;         // qualified; in static storage
  bool is_own = false;           // a struct or enum of the application
  std::string_view packed_as{};  // the class that has its MSGPACK_DEFINE*, which may be a base
};

struct CallingEntity {
  std::string type;
  std::string id;
};

// What a handler may see and use. Valid until the handler ends, except `entity()` results.
//
// Threads: the thread of the handler.
class SHARDBUS_EXPORT Context {
 public:
  Context(std::shared_ptr<Messenger> via, std::string_view type, std::string_view id,
          std::string_view node)
      : via_(std::move(via)), type_(type), id_(id), node_(node) {}
  [[nodiscard]] std::string_view type() const { return type_; }
  [[nodiscard]] std::string_view id() const { return id_; }
  // Name of the node that runs the entity.
  [[nodiscard]] std::string_view node() const { return node_; }
  // Who sent the message: the key of a node, or a client's sender number, as text. Valid until the
  // next call on this thread.
  [[nodiscard]] std::string_view sender() const;
  // The wall clock, or on a testing node the clock that the test moves.
  [[nodiscard]] std::chrono::system_clock::time_point now() const;
  // Address of another entity. A Task handler awaits its `ask_async`. If this is a durable handler
  // and it is rolled back, its callbacks and threads get `stopped` from the address.
  [[nodiscard]] EntityRef entity(std::string type, std::string id) const {
    return {messenger_of_turn(), std::move(type), std::move(id)};
  }
  // The same for a class with a definition; see define.hpp.
  template <class T>
  [[nodiscard]] TypedRef<T> entity(std::string id) const {
    return {messenger_of_turn(), std::move(id)};
  }
  [[nodiscard]] const std::shared_ptr<Messenger>& messenger() const { return via_; }
  // --- for `co_await` in a Task ---

  // Waits at least this long, and at most a year. The resolution is about a millisecond.
  detail::SleepAwaiter sleep(std::chrono::nanoseconds delay) const {
    return detail::SleepAwaiter(delay);
  }
  // Runs `work()` on another thread (NodeOptions::blocking_threads); gives its value or rethrows.
  // Throws ResultError(exhausted) if there is no such thread and none can start.
  template <class Work>
  auto blocking(Work&& work) const {
    using Awaiter = detail::BlockingAwaiter<std::decay_t<Work>>;
    return detail::AwaiterFor<Awaiter, Work>(std::forward<Work>(work));
  }
  // Calls `start(Completion<T>)` and waits until the application calls the completion.
  template <class T = void, class Start>
  auto callback(Start&& start) const {
    using Awaiter = detail::CallbackAwaiter<T, std::decay_t<Start>>;
    return detail::AwaiterFor<Awaiter, Start>(std::forward<Start>(start));
  }

  // --- these throw std::logic_error outside this entity's constructor, handlers and hooks ---

  // The W3C trace context of the message being handled, with this handler's span as the parent.
  // Empty: it has none.
  [[nodiscard]] std::string traceparent() const;
  [[nodiscard]] std::string tracestate() const;

  // The entity whose handler or hook sent the message, if one did.
  [[nodiscard]] std::optional<CallingEntity> caller() const;
  // The same for every retry and redelivery of the message, and different for every other one, so
  // it can be the idempotency key of an outside service. ASCII; empty in a hook.
  [[nodiscard]] std::string message_id() const;
  // Is stopped when the ask is cancelled. Its callbacks run on a thread of the library, and must
  // not block. Throws std::logic_error unless the method is `cancellable`.
  [[nodiscard]] std::stop_token stop_token() const;

  // Deactivates the entity after this handler. The next message starts a new one.
  void passivate() const;

  // Tells this entity `message` after `delay`, replacing its timer of the same name (at most 128
  // bytes). Timers move with the shard, and end with passivation or a restart.
  // Throws std::invalid_argument for a delay above a year or a message that could not be sent.
  template <class M = msgpack::type::nil_t>
  void set_timer(std::string_view name, milliseconds delay, std::string_view method,
                 const M& message = {}) const {
    add_timer(name, delay, false, method, pack(message));
  }
  // The same every `period`, at least 1 ms. Ticks that a busy entity misses are not made up.
  template <class M = msgpack::type::nil_t>
  void set_periodic_timer(std::string_view name, milliseconds period, std::string_view method,
                          const M& message = {}) const {
    add_timer(name, period, true, method, pack(message));
  }
  // Also withdraws a tick that is already queued.
  void cancel_timer(std::string_view name) const;

  // --- for durable entities; these throw std::logic_error in others, and outside their handlers
  // and hooks. What they change is committed when the handler ends, and discarded if it fails ---

  // Passes `event` to the entity's `apply`, and stores it under Persistence::events. Not in a
  // read-only handler, or after `erase`. Throws ResultError for an event that the entity cannot
  // apply.
  template <class E>
  void emit_event(const E& event) const {
    constexpr EmittedType kType{detail::cpp_name<E>(), detail::Named<E> || std::is_enum_v<E>,
                                detail::macro_owner_name<E>()};
    emit_typed(kType, std::string(detail::pack_stored(event)));
  }
#pragma push_macro("emit")
#undef emit
  // The usual name of `emit_event`, which a program cannot use beside Qt's macro `emit`.
  template <class E>
  void emit(const E& event) const {
    emit_event(event);
  }
#pragma pop_macro("emit")
  void emit_bytes(std::string event) const;
  // How many events or changes of state the entity has had. An erase counts as one.
  [[nodiscard]] std::uint64_t revision() const;
  // Stores a snapshot when this handler ends, so the handler may change the state outside `apply`
  // after its last `emit`. The events up to the revision `trim_to` are then deleted, except those
  // that readers still need. It needs Persistence::events, and does nothing without a saved state.
  void snapshot(std::uint64_t trim_to = 0) const;
  // Deletes the state, events and reminders when this handler ends, and passivates the entity.
  void erase() const;

  // Like timers, but stored: they activate a passivated entity and survive any restart. The delay
  // may be up to 36,500 days.
  template <class M = msgpack::type::nil_t>
  void set_reminder(std::string_view name, milliseconds delay, std::string_view method,
                    const M& message = {}) const {
    add_reminder(name, delay, false, method, pack(message));
  }
  template <class M = msgpack::type::nil_t>
  void set_periodic_reminder(std::string_view name, milliseconds period, std::string_view method,
                             const M& message = {}) const {
    add_reminder(name, period, true, method, pack(message));
  }
  void cancel_reminder(std::string_view name) const;

  // The next message, from `sender`, is for the entity `id`, which has to stay for the call: one
  // context serves the entities of a shard in turn.
  void serve(std::string_view id, std::uint64_t sender) {
    id_ = id;
    sender_ = sender;
  }

 private:
  [[nodiscard]] std::shared_ptr<Messenger> messenger_of_turn() const;
  void emit_typed(EmittedType type, std::string event) const;
  void add_reminder(std::string_view name, milliseconds delay, bool periodic,
                    std::string_view method, std::string_view payload) const;
  void add_timer(std::string_view name, milliseconds delay, bool periodic, std::string_view method,
                 std::string_view payload) const;

  std::shared_ptr<Messenger> via_;
  std::string_view type_, id_, node_;
  std::uint64_t sender_ = 0;
};

}  // namespace shardbus
