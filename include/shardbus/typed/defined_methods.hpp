// Checks the handlers of a class against its definition, and binds them. A detail of define.hpp.
#pragma once

#include <algorithm>
#include <array>

#include "shardbus/definition.hpp"
#include "shardbus/subscription.hpp"
#include "shardbus/typed/type_outline.hpp"
#include "shardbus/values/macro_check.hpp"

namespace shardbus::detail {

// Decodes a message into `into`. Only a struct that is written as a map may be left out, and then
// keeps its defaults. Views in it point into `zone`.
// Errors: decode_failed, naming the field that is unknown or does not fit.
SHARDBUS_EXPORT Status decode_strictly(std::optional<msgpack::zone>& zone, std::string_view payload,
                                       const Shape& shape, void* into,
                                       void (*convert)(msgpack::object&, void*));
// The shape of a FieldlessMessage.
SHARDBUS_EXPORT const Shape& shape_without_fields();

template <class M, class R, bool Batch>
struct BindingWithReply : Binding<M, Batch, true> {
  using Reply = R;

  static Result<M> decode(std::optional<msgpack::zone>& zone, std::string_view payload) {
    M message{};
    Status decoded;
    if constexpr (FieldlessMessage<M>) {
      decoded = decode_strictly(zone, payload, shape_without_fields(), nullptr,
                                [](msgpack::object& data, void* /*into*/) {
                                  if (data.type != msgpack::type::MAP) throw msgpack::type_error();
                                });
    } else {
      decoded = decode_strictly(
          zone, payload, shape_of<M>(), std::addressof(message),
          [](msgpack::object& data, void* into) { detail::convert(data, *static_cast<M*>(into)); });
    }
    if (!decoded) return decoded;
    return message;
  }
};

template <class E>
struct BindingWithReply<SourceEvent<E>, void, false> : Binding<SourceEvent<E>, false, true> {
  using Reply = void;

  static Result<SourceEvent<E>> decode(std::optional<msgpack::zone>& /*zone*/,
                                       std::string_view payload) {
    return decode_delivery<E>(payload);
  }
};

template <class M, class R, bool Batch>
struct BindingOf<BindingWithReply<M, R, Batch>> : BindingWithReply<M, R, Batch> {};

template <class T, std::size_t Index>
inline constexpr auto kMethodAt = std::get<Index>(T::kDefinition.methods);

template <class T, std::size_t Index>
using BindingAt =
    BindingWithReply<typename decltype(kMethodAt<T, Index>)::Message,
                     typename decltype(kMethodAt<T, Index>)::Reply, kMethodAt<T, Index>.batches>;

template <class T, class M>
concept Handles = TakesPort<T, M> || requires(T& entity, const M& message, Context& context) {
  entity.handle(message, context);
} || requires(T& entity, const M& message) {
  entity.handle(message);
};

// Unlike a port, which converts to any other, this converts only to the port for an R.
template <class R>
struct PortFor {
  operator std::conditional_t<std::is_void_v<R>, AnyReplyPort, ReplyPort<R>>() const;
};

template <class T, class M, class R>
concept TakesPortFor = requires(T& entity, const M& message, Context& context) {
  entity.handle(message, context, PortFor<R>());
}
|| requires(T& entity, const M& message) {
  entity.handle(message, PortFor<R>());
};

template <class T, class B>
constexpr bool answers_as_defined() {
  if constexpr (TakesPort<T, typename B::Argument>) {
    return TakesPortFor<T, typename B::Argument, typename B::Reply>;
  } else {
    return std::is_same_v<ReturnedReply<T, B>, typename B::Reply>;
  }
}

// False only after a compile error, which further ones should not bury.
template <class T, std::size_t Index>
constexpr bool check_method() {
  using B = BindingAt<T, Index>;
  using Argument = typename B::Argument;
  if constexpr (lacks_macro<typename B::Message>() || lacks_macro<typename B::Reply>()) {
    return false;  // require_macro explains it
  } else if constexpr (!Handles<T, Argument>) {
    static_assert(Handles<T, Argument>,
                  "a method of the definition has no handler; add a public `handle` that takes its "
                  "message by const reference");
    return false;
  } else {
    constexpr bool kKeepsState =
        kMethodAt<T, Index>.access != MethodAccess::read_only || Handles<const T, Argument>;
    static_assert(kKeepsState,
                  "the handler of a read-only method must be `const`; add that, or remove "
                  "`.read_only()` from the definition");
    static_assert(answers_as_defined<T, B>(),
                  "a handler does not answer with the reply type of its method; return the R of "
                  "`method<M, R>`, or change that R");
    static_assert(!B::kBatch || kMethodAt<T, Index>.batch_limit > 0,
                  "the batch limit of a method is 0; use 1 or more");
    return kKeepsState && answers_as_defined<T, B>();
  }
}

template <class T, std::size_t... Index>
constexpr bool check_methods(std::index_sequence<Index...> /*indices*/) {
  [[maybe_unused]] constexpr std::array<std::string_view, sizeof...(Index)> kNames{
      kMethodAt<T, Index>.name...};
  constexpr bool kDistinct =
      ((std::count(kNames.begin(), kNames.end(), kNames[Index]) == 1) && ...);
  static_assert(kDistinct, "two methods of the definition have the same name; rename one");
  return kDistinct && (check_method<T, Index>() && ...);
}

template <class T, std::size_t Index>
Method<BindingAt<T, Index>> bind_defined() {
  constexpr auto kMethod = kMethodAt<T, Index>;
  return {std::string(kMethod.name), kMethod.access, kMethod.batch_limit, kMethod.coalesces,
          kMethod.cancels};
}

}  // namespace shardbus::detail
