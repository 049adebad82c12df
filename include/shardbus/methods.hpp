// Binds method names to `handle` overloads: decoding, the call and the reply.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "shardbus/context.hpp"
#include "shardbus/lifecycle.hpp"
#include "shardbus/reply_port.hpp"

namespace shardbus {

// One message for an entity, as bytes.
struct Delivery {
  std::string_view method;
  std::string_view payload;
  DeliveryPort port;  // invalid for a tell
  Context* context = nullptr;
};

// Messages of one method for one entity, oldest first; never empty.
using Deliveries = std::span<Delivery* const>;

namespace detail {

template <class M, bool Batch, bool Strict>
struct Binding {
  using Message = M;
  using Argument = std::conditional_t<Batch, std::vector<M>, M>;
  using Strictly = Binding<M, Batch, true>;
  static constexpr bool kBatch = Batch;
  static constexpr bool kStrict = Strict;
};

template <class M>
struct BindingOf : Binding<M, false, false> {};
template <class M, bool Batch, bool Strict>
struct BindingOf<Binding<M, Batch, Strict>> : Binding<M, Batch, Strict> {};

// It is from define.hpp, so it names its reply and decodes its messages itself.
template <class B>
concept DefinedBinding = requires {
  typename B::Reply;
};

}  // namespace detail

// One bound method of T; made by `on<M>(name)` or `on_batch<M>(name)`.
template <class M>
struct Method {
  std::string name;
  MethodAccess access = MethodAccess::exclusive;
  std::uint32_t batch = 0;
  bool coalesces = false;
  bool cancels = false;

  // See MethodAccess.
  [[nodiscard]] Method read_only() const {
    return {name, MethodAccess::read_only, batch, coalesces, cancels};
  }
  [[nodiscard]] Method reentrant() const {
    return {name, MethodAccess::reentrant, batch, coalesces, cancels};
  }
  // Read-only, and identical asks that are queued together share one execution.
  [[nodiscard]] Method coalesced() const {
    return {name, MethodAccess::read_only, batch, true, cancels};
  }
  // Its handler learns from Context::stop_token that the ask was cancelled.
  [[nodiscard]] Method cancellable() const { return {name, access, batch, coalesces, true}; }
  // Refuses a payload with a key that M does not have (decode_failed, naming the key).
  [[nodiscard]] Method<typename detail::BindingOf<M>::Strictly> strict() const {
    return {name, access, batch, coalesces, cancels};
  }
};

// Binds messages named `name` to the overload of `handle` that takes an M.
template <class M>
Method<M> on(std::string name) {
  return {std::move(name)};
}

// Binds them to the overload that takes `const std::vector<M>&` or `std::span<const M>`. It
// receives up to `limit` consecutive queued messages, and returns void or a vector with one reply
// (or Result) for each. Throws std::invalid_argument if `limit` is 0.
template <class M>
Method<detail::Binding<M, true, false>> on_batch(std::string name, std::uint32_t limit = 200) {
  if (limit == 0)
    throw std::invalid_argument("the batch limit of " + name + " is 0; use 1 or more");
  return {std::move(name), MethodAccess::exclusive, limit};
}

namespace detail {

// Errors: decode_failed, naming the first map key of `payload` that `known` lacks.
SHARDBUS_EXPORT Status check_keys(std::string_view payload, std::string_view known);

template <class B>
Result<typename B::Message> decode_message(std::optional<msgpack::zone>& zone,
                                           std::string_view payload) {
  if constexpr (!FieldlessMessage<typename B::Message>) {
    // An ask without a message sends an empty map, where a tell sends nil.
    if (payload == "\x80" && !unpack_into<typename B::Message>(zone, payload)) [[unlikely]]
      payload = pack_nothing();
  }
  if constexpr (B::kStrict) {
    // Packing reveals the keys that the type has. It uses up reply ports, so it gets its own copy.
    const auto copy = unpack_into<typename B::Message>(zone, payload);
    if (!copy) return copy.error();
    if (Status keys = check_keys(payload, pack(*copy)); !keys) return keys;
  }
  return unpack_into<typename B::Message>(zone, payload);
}

template <DefinedBinding B>
Result<typename B::Message> decode_message(std::optional<msgpack::zone>& zone,
                                           std::string_view payload) {
  return B::decode(zone, payload);
}

template <class T, class M>
concept TakesContextAndPort = requires(T& entity, const M& message, Context& context) {
  entity.handle(message, context, AnyReplyPort());
};
template <class T, class M>
concept TakesPort = TakesContextAndPort<T, M> || requires(T& entity, const M& message) {
  entity.handle(message, AnyReplyPort());
};

template <class T, class M>
decltype(auto) call_handle(T& entity, const M& message, Delivery& delivery) {
  if constexpr (TakesContextAndPort<T, M>) {
    return entity.handle(message, *delivery.context, delivery.port.keep());
  } else if constexpr (TakesPort<T, M>) {
    return entity.handle(message, delivery.port.keep());
  } else if constexpr (requires { entity.handle(message, *delivery.context); }) {
    return entity.handle(message, *delivery.context);
  } else {
    return entity.handle(message);
  }
}

template <class T, class B>
using HandleResult = decltype(call_handle(
    std::declval<T&>(), std::declval<const typename B::Argument&>(), std::declval<Delivery&>()));

template <class R>
concept CoroutineType = requires {
  typename std::coroutine_traits<R>::promise_type;
};

inline void answer_nothing(Delivery& delivery) {
  if (delivery.port.valid()) (void)delivery.port.answer({Errc::ok, {}, pack_nothing()});
}

template <class R>
void answer_value(Delivery& delivery, const R& value) {
  static_assert(!CoroutineType<R>,
                "a handler that is a coroutine must return shardbus::Task<T>; other coroutine "
                "types can answer through a ReplyPort parameter");
  if (delivery.port.valid()) (void)delivery.port.answer({Errc::ok, {}, pack(value)});
}

template <class R>
void answer_value(Delivery& delivery, const Result<R>& result) {
  if (!result) {
    // The handler has run, so the code of a nested call must not claim that nothing happened.
    const Status& error = result.error();
    if (error.code() == Errc::rejected) return (void)delivery.port.answer(ReplyView::of(error));
    const bool nested = error.is_of_ask() || error.code() == Errc::no_such_method;
    (void)delivery.port.fail(nested ? Errc::handler_failed : error.code(),
                             nested ? error.message() : error.text());
  } else if constexpr (std::is_void_v<R>) {
    answer_nothing(delivery);
  } else {
    answer_value(delivery, *result);
  }
}

inline void answer_value(Delivery& delivery, const Status& status) {
  answer_value(delivery, Result<void>(status));
}

// NOLINTBEGIN(bugprone-branch-clone): discarded constexpr branches look alike
template <class T, class B>
void decode_and_call(T& entity, Delivery& delivery) {
  std::optional<msgpack::zone> zone;  // views in the message are valid until the handler returns
  const auto message = decode_message<B>(zone, delivery.payload);
  if (!message) {
    (void)delivery.port.fail(Errc::decode_failed, message.error().text());
  } else if constexpr (TakesPort<T, typename B::Message>) {
    call_handle(entity, *message, delivery);
  } else if constexpr (std::is_void_v<HandleResult<T, B>>) {
    call_handle(entity, *message, delivery);
    answer_nothing(delivery);
  } else {
    answer_value(delivery, call_handle(entity, *message, delivery));
  }
}

template <class T, class B>
Task<> decode_and_await(T& entity, Deliveries deliveries) {
  using M = typename B::Message;
  Delivery& delivery = *deliveries.front();
  std::optional<msgpack::zone> zone;
  const auto message = decode_message<B>(zone, delivery.payload);
  if constexpr (!kCanHoldViews<M>) zone.reset();
  if (!message) {
    (void)delivery.port.fail(Errc::decode_failed, message.error().text());
  } else if constexpr (TakesContextAndPort<T, M>) {
    // One expression, so that a port taken by reference lives as long as the handler.
    co_await entity.handle(*message, *delivery.context, delivery.port.keep());
  } else if constexpr (TakesPort<T, M>) {
    co_await entity.handle(*message, delivery.port.keep());
  } else if constexpr (std::is_same_v<HandleResult<T, B>, Task<>>) {
    co_await call_handle(entity, *message, delivery);
    answer_nothing(delivery);
  } else {
    const auto value = co_await call_handle(entity, *message, delivery);
    answer_value(delivery, value);
  }
}

template <class R>
void answer_each(Deliveries deliveries, const std::vector<R>& replies) {
  if (replies.size() != deliveries.size()) {
    throw std::length_error("a batch handler returned " + std::to_string(replies.size()) +
                            " replies for " + std::to_string(deliveries.size()) +
                            " messages; return one for each");
  }
  for (std::size_t i = 0; i < replies.size(); ++i) answer_value(*deliveries[i], replies[i]);
}

template <class T, class B>
Task<> decode_and_batch(T& entity, Deliveries deliveries) {
  static_assert(!TakesPort<T, typename B::Argument>, "a batch handler returns its replies");
  using R = HandleResult<T, B>;
  std::vector<std::optional<msgpack::zone>> zones(deliveries.size());
  typename B::Argument messages;
  std::vector<Delivery*> decoded;  // a bad payload fails alone
  for (std::size_t i = 0; i < deliveries.size(); ++i) {
    if (auto message = decode_message<B>(zones[i], deliveries[i]->payload)) {
      messages.push_back(std::move(*message));
      decoded.push_back(deliveries[i]);
    } else {
      (void)deliveries[i]->port.fail(Errc::decode_failed, message.error().text());
    }
  }
  if (decoded.empty()) co_return;
  if constexpr (std::is_void_v<R>) {
    call_handle(entity, messages, *decoded.front());
    for (Delivery* delivery : decoded) answer_nothing(*delivery);
  } else if constexpr (std::is_same_v<R, Task<>>) {
    co_await call_handle(entity, messages, *decoded.front());
    for (Delivery* delivery : decoded) answer_nothing(*delivery);
  } else if constexpr (kIsTask<R>) {
    const auto replies = co_await call_handle(entity, messages, *decoded.front());
    answer_each(decoded, replies);
  } else {
    answer_each(decoded, call_handle(entity, messages, *decoded.front()));
  }
}
// NOLINTEND(bugprone-branch-clone)

// One method of T. Exactly one of the two functions is set.
template <class T>
struct Dispatch {
  MethodOptions options;
  void (*call)(T&, Delivery&) = nullptr;
  Task<> (*task)(T&, Deliveries) = nullptr;
};

// Whether a handler returns a value although it answers through a port.
template <class T, class B>
concept DropsItsResult = TakesPort<T, typename B::Argument> &&
                         !OneOf<HandleResult<T, B>, void, Status, Task<>, Task<Status>> &&
                         (kIsTask<HandleResult<T, B>> || !CoroutineType<HandleResult<T, B>>);

template <class T, class M>
Dispatch<T> bind_method(const Method<M>& method) {
  using B = BindingOf<M>;
  if constexpr (B::kBatch) {
    return {{method.name, method.access, method.batch, true, method.coalesces, method.cancels},
            nullptr,
            &decode_and_batch<T, B>};
  } else if constexpr (kIsTask<HandleResult<T, B>>) {
    return {{method.name, method.access, 0, true, method.coalesces, method.cancels},
            nullptr,
            &decode_and_await<T, B>};
  } else {
    return {{method.name, method.access, 0, false, method.coalesces, method.cancels},
            &decode_and_call<T, B>,
            nullptr};
  }
}

}  // namespace detail

}  // namespace shardbus
