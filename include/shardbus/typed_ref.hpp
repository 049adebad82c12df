// `TypedRef`: the address of an entity whose messages know their method and reply. Include
// define.hpp instead of this file.
#pragma once

#include <concepts>
#include <memory>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

#include "shardbus/entity_ref.hpp"
#include "shardbus/lifecycle.hpp"
#include "shardbus/values/macro_check.hpp"

namespace shardbus {

namespace detail {

template <class T>
concept HasDefinition = requires {
  typename std::bool_constant<T::kDefinition.durable>;
};

// False only after its compile error.
template <class T>
constexpr bool require_definition() {
  static_assert(HasDefinition<T>,
                "the class has no definition; give it, or a base, a public `static constexpr auto "
                "kDefinition = shardbus::define(...)`");
  return HasDefinition<T>;
}

// Stands in for a method after a compile error, so that no further errors follow.
struct NoMethod {
  using Reply = void;
  std::string_view name;
  MethodAccess access = MethodAccess::read_only;
};

// The first method of T that takes an M.
template <class T, class M, std::size_t Index = 0>
constexpr auto method_for() {
  if constexpr (!require_definition<T>()) {
    return NoMethod();
  } else if constexpr (Index == std::tuple_size_v<decltype(T::kDefinition.methods)>) {
    static_assert(sizeof(M) == 0,
                  "no method of this entity takes this type of message; send exactly one of the "
                  "types that its definition lists");
    return NoMethod();
  } else if constexpr (std::is_same_v<M, typename std::tuple_element_t<
                                             Index, decltype(T::kDefinition.methods)>::Message>) {
    return std::get<Index>(T::kDefinition.methods);
  } else {
    return method_for<T, M, Index + 1>();
  }
}

// The same address, whose asks and watches end in decode_failed if the reply is nil.
SHARDBUS_EXPORT EntityRef refusing_nil(const EntityRef& entity);
// The same for one reply. It spares a blocking ask the allocation of an address.
SHARDBUS_EXPORT void refuse_nil(Result<std::string>& reply);

// The default for a reply type that the caller need not name.
struct AsDefined {};

// What a message of type M to a T means.
template <class T, class M, class Named = AsDefined>
struct TypedCall {
  static constexpr auto kMethod = method_for<T, M>();
  using Declared = typename decltype(kMethod)::Reply;
  using Reply = std::conditional_t<lacks_macro<Declared>(), void, Declared>;
  static constexpr bool kFound = !std::is_same_v<decltype(kMethod), const NoMethod>;
  static_assert(!kFound || OneOf<Named, AsDefined, Declared>,
                "this is not the reply type that the definition gives the method; leave the type "
                "out, as in `ask(message)`");

  template <class Given>
  static decltype(auto) checked([[maybe_unused]] Given&& message) {
    if constexpr (kFound) {
      require_macro<M>();
      require_macro<Declared>();
    }
    if constexpr (kFound && !lacks_macro<M>()) {
      return std::forward<Given>(message);
    } else {
      return false;  // anything that can be packed, so that no further errors follow
    }
  }

  // `unpack` takes nil for a value-initialised reply, which would turn an empty optional into 0.
  static decltype(auto) address(const EntityRef& entity) {
    if constexpr (is_never_nil()) {
      return refusing_nil(entity);
    } else {
      return entity;
    }
  }

  static constexpr bool is_never_nil() {
    if constexpr (std::is_void_v<Reply> || Nullable<Reply> || InstanceOf<Reply, std::variant> ||
                  FieldlessMessage<Reply>) {
      return false;
    } else {
      return std::is_enum_v<Reply> || outline_kind<Reply>() != Outline::Kind::opaque;
    }
  }
};

}  // namespace detail

// The reply of the method of T that takes an M.
template <class T, class M>
using ReplyTo = typename detail::TypedCall<T, M>::Reply;

// Address of one entity of the type that `T::kDefinition` declares; `entity<T>(id)` makes it. The
// type of a message selects the method and the reply. If several methods take it, the first does.
//
// Ownership, threads, timeouts and errors are those of the same calls of EntityRef. In addition,
// a nil reply is decode_failed unless the reply type can be empty, as an optional can.
template <class T>
class TypedRef {
  template <class M, class R = detail::AsDefined>
  using Call = detail::TypedCall<T, std::remove_cvref_t<M>, R>;

 public:
  TypedRef(std::shared_ptr<Messenger> via, std::string id)
      : entity_(std::move(via), std::string(type_name()), std::move(id)) {}
  // For an address that something else has made, such as a ReadCache. Its type is not checked.
  explicit TypedRef(EntityRef entity) : entity_(std::move(entity)) {}

  [[nodiscard]] static constexpr std::string_view type_name() {
    if constexpr (detail::require_definition<T>()) return T::kDefinition.name;
    return {};
  }
  [[nodiscard]] const std::string& id() const { return entity_.id(); }
  // For calls by name, and for `activate`, `passivate` and `shard_id`.
  [[nodiscard]] const EntityRef& untyped() const { return entity_; }

  template <class M>
  Status tell(const M& message) const {
    return entity_.tell(Call<M>::kMethod.name, Call<M>::checked(message));
  }
  template <class M>
  Status tell_wait(const M& message, milliseconds timeout = milliseconds::max()) const {
    return entity_.tell_wait(Call<M>::kMethod.name, Call<M>::checked(message), timeout);
  }

  // `wallet.ask(Deposit{5})`. A reply type may be named, and must then be the defined one.
  template <class R = detail::AsDefined, class M>
  Result<typename Call<M, R>::Reply> ask(const M& message,
                                         milliseconds timeout = kDefaultAskTimeout) const {
    using C = Call<M, R>;
    Result<std::string> reply = entity_.messenger()->ask_and_wait(
        {entity_.type(), entity_.id(), C::kMethod.name, pack(C::checked(message))}, timeout);
    if constexpr (C::is_never_nil()) detail::refuse_nil(reply);
    return detail::decode_reply<typename C::Reply>(reply ? ReplyView{Errc::ok, {}, *reply}
                                                         : ReplyView::of(reply.error()));
  }
  template <class R = detail::AsDefined, class M, class Done>
  void ask(const M& message, milliseconds timeout, Done done) const {
    using C = Call<M, R>;
    constexpr bool kFits = std::invocable<Done&, Result<typename C::Reply>>;
    static_assert(kFits || !C::kFound,
                  "the callback must take a Result of the reply type that the definition gives the "
                  "method");
    if constexpr (kFits) {
      C::address(entity_).template ask<typename C::Reply>(C::kMethod.name, C::checked(message),
                                                          timeout, std::move(done));
    }
  }
  // `co_await wallet.ask_async(deposit)`.
  template <class R = detail::AsDefined, class M>
  auto ask_async(M&& message, milliseconds timeout = kDefaultAskTimeout) const {
    using C = Call<M, R>;
    return C::address(entity_).template ask_async<typename C::Reply>(
        C::kMethod.name, C::checked(std::forward<M>(message)), timeout);
  }

  template <class M>
  Result<void> enqueue(const M& message, milliseconds timeout = kDefaultAskTimeout) const {
    return entity_.enqueue(Call<M>::kMethod.name, Call<M>::checked(message), timeout);
  }
  template <class M, class Done>
  void enqueue(const M& message, milliseconds timeout, Done done) const {
    entity_.enqueue(Call<M>::kMethod.name, Call<M>::checked(message), timeout, std::move(done));
  }
  template <class M>
  auto enqueue_async(M&& message, milliseconds timeout = kDefaultAskTimeout) const {
    return entity_.enqueue_async(Call<M>::kMethod.name, Call<M>::checked(std::forward<M>(message)),
                                 timeout);
  }

  // `for (const auto& balance : wallet.watch(Balance{}))`.
  template <class R = detail::AsDefined, class M>
  [[nodiscard]] Watch<typename Call<M, R>::Reply> watch(const M& message) const {
    using C = Call<M, R>;
    static_assert(C::kMethod.access == MethodAccess::read_only,
                  "only a read-only method can be watched; add `.read_only()` to it in the "
                  "definition");
    return C::address(entity_).template watch<typename C::Reply>(C::kMethod.name,
                                                                 C::checked(message));
  }

  // These two are as in EntityRef.
  template <class E>
  [[nodiscard]] Follower<E> follow(const EventPosition& after = 0) const {
    return entity_.template follow<E>(after);
  }
  template <class E>
  Result<std::vector<CommittedEvent<E>>> history(const HistoryQuery& query = {},
                                                 milliseconds timeout = kDefaultAskTimeout) const {
    return entity_.template history<E>(query, timeout);
  }

  [[nodiscard]] TypedRef with_operation(std::string operation) const {
    return TypedRef(entity_.with_operation(std::move(operation)));
  }
  [[nodiscard]] TypedRef with_retry(const AskRetryPolicy& policy = {}) const {
    return TypedRef(entity_.with_retry(policy));
  }
  [[nodiscard]] TypedRef with_trace(std::string_view traceparent,
                                    std::string_view tracestate = {}) const {
    return TypedRef(entity_.with_trace(traceparent, tracestate));
  }
  [[nodiscard]] TypedRef with_cancellation(std::stop_token stop) const {
    return TypedRef(entity_.with_cancellation(std::move(stop)));
  }

 private:
  EntityRef entity_;
};

}  // namespace shardbus
