// `subscribes`: a durable type gets every committed event of another, once and in order for each
// source. See lib/docs/state/subscriptions.md. Include define.hpp instead of this file.
//
//   struct Ledger {
//     static constexpr auto kDefinition =
//         shardbus::define("ledger", shardbus::subscribes<Deposited>("account", "record"));
//     void handle(const shardbus::SourceEvent<Deposited>& one) { state += one.event.amount; }
//     std::int64_t state = 0;
//   };
#pragma once

#include "shardbus/definition.hpp"
#include "shardbus/follower.hpp"

namespace shardbus {

// What the handler of a subscription takes. For several kinds of events, E is a std::variant as for
// Follower. Ownership and threads: a plain value.
template <class E>
struct SourceEvent : CommittedEvent<E> {
  using SubscribedEvent = E;

  std::string source{};  // the id of the entity that emitted it
};

// What the method named by `on_notice` takes. Threads: a plain value.
struct SubscriptionNotice {
  std::string kind;  // "erased", "expired", "changed" or "replayed"
  std::string source;
  std::uint64_t revision = 0;  // the events continue after this one
  MSGPACK_DEFINE_MAP(kind, source, revision)
};

// Made by `subscribes`. Threads: a plain value.
template <class E>
struct DefinedSubscription : DefinedMethod<SourceEvent<E>, void> {
  // "0" by default, which needs every event of a source; or "oldest", or "now".
  [[nodiscard]] constexpr DefinedSubscription after(std::string_view start) const {
    return with(&Declared::after, start);
  }
  // This one entity gets the events of all sources, instead of the entity with the source's id.
  [[nodiscard]] constexpr DefinedSubscription to(std::string_view id) const {
    return with(&Declared::to, id);
  }
  // The entities "0", "1" and so on share the sources; 1..65'536.
  [[nodiscard]] constexpr DefinedSubscription buckets(std::uint32_t count) const {
    return with(&Declared::buckets, count);
  }
  // Names a `method<SubscriptionNotice>`. Without one, lost events park their source.
  [[nodiscard]] constexpr DefinedSubscription on_notice(std::string_view method_name) const {
    return with(&Declared::on_notice, method_name);
  }

  // The handler of a subscription is an ordinary one.
  void read_only() = delete;
  void coalesced() = delete;
  void reentrant() = delete;
  void cancellable() = delete;
  void batch(std::uint32_t limit = 0) = delete;

 private:
  using Declared = detail::DeclaredSubscription;

  template <class Field, class Value>
  [[nodiscard]] constexpr DefinedSubscription with(Field Declared::*field, Value value) const {
    DefinedSubscription changed = *this;
    changed.subscription.*field = value;
    return changed;
  }
};

// Declares the method `name`, which runs the overload of `handle` that takes a SourceEvent<E> for
// each event of the type `source`. If that fails or rejects, it is retried, and holds up only the
// later events of its own source. Errors: `host` refuses an invalid one with invalid_argument.
template <class E>
constexpr DefinedSubscription<E> subscribes(std::string_view source, std::string_view name) {
  return {{.name = name, .subscription = {source, name}}};
}

namespace detail {

// Errors: decode_failed.
SHARDBUS_EXPORT Result<RawEvent> unpack_delivery(std::string_view payload, std::string& source);

template <class E>
Result<SourceEvent<E>> decode_delivery(std::string_view payload) {
  std::string source;
  Result<CommittedEvent<E>> event = decode_event<E>(unpack_delivery(payload, source));
  if (!event) return event.error();
  return SourceEvent<E>{std::move(*event), std::move(source)};
}

}  // namespace detail
}  // namespace shardbus
