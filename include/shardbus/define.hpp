// Declares an entity type once, with safe defaults, for its hosts and its callers:
//
//   struct Wallet {
//     static constexpr auto kDefinition = shardbus::define(
//         "wallet", shardbus::method<Deposit, std::int64_t>("deposit"),
//         shardbus::method<Balance, std::int64_t>("balance").read_only());
//   };
//   struct WalletEntity : Wallet { ... };  // the state and the handlers; see entity.hpp
//
//   node.host<WalletEntity>().check();
//   client.entity<Wallet>("ann").ask(Deposit{5});
//
// This header includes shardbus.hpp. That one leaves it out, because a program that uses the whole
// namespace may have a `define` or a `method` of its own.
#pragma once

#include <utility>

#include "shardbus/definition.hpp"    // IWYU pragma: export
#include "shardbus/shardbus.hpp"      // IWYU pragma: export
#include "shardbus/subscription.hpp"  // IWYU pragma: export
#include "shardbus/typed/defined_methods.hpp"
#include "shardbus/typed_ref.hpp"  // IWYU pragma: export

namespace shardbus {

namespace detail {

// What a definition says about the options.
struct Presets {
  Persistence persistence = Persistence::none;
  bool idles = false;
};
SHARDBUS_EXPORT TypeOptions with_presets(TypeOptions options, Presets presets);
// Marks the type as a defined one, or sets its refusal if its options contradict its definition.
SHARDBUS_EXPORT EntityType as_defined(EntityType type, Presets presets,
                                      const DefinedIndexes& indexes,
                                      std::vector<DeclaredSubscription> subscriptions);

// The type of what T stores as its state, or void.
template <class T>
auto state_type() {
  if constexpr (HasSave<T>) {
    return std::type_identity<decltype(value_to_load<T>())>();
  } else if constexpr (requires {
                         requires std::is_member_object_pointer_v<decltype(&T::state)>;
                       }) {
    return std::type_identity<std::remove_cv_t<decltype(T::state)>>();
  } else {
    return std::type_identity<void>();
  }
}

template <class T>
auto event_type() {
  if constexpr (HasStoredEvent<T>) {
    return std::type_identity<std::remove_cv_t<typename T::StoredEvent>>();
  } else {
    return std::type_identity<void>();
  }
}

template <class T, class Factory, std::size_t... Index>
EntityType make_defined(TypeOptions options, Factory factory, std::index_sequence<Index...>) {
  using State = typename decltype(state_type<T>())::type;
  using Event = typename decltype(event_type<T>())::type;
  require_macro<State>();
  require_macro<Event>();
  (require_macro<typename BindingAt<T, Index>::Message>(), ...);
  (require_macro<typename BindingAt<T, Index>::Reply>(), ...);
  constexpr bool kHasMacros = !lacks_macro<State>() && !lacks_macro<Event>();
  constexpr bool kStorable =
      !T::kDefinition.durable || HasSave<T> || DeclaresState<T> || HasStoredEvent<T>;
  static_assert(kStorable || !kHasMacros,
                "a defined type is durable, but this class has nothing to store; give it a public "
                "member `state`, or add `.in_memory()` to its definition");
  if constexpr (kHasMacros && kStorable && check_methods<T>(std::index_sequence<Index...>())) {
    constexpr Persistence kStores = HasStoredEvent<T> ? Persistence::events : Persistence::state;
    constexpr Presets kPresets{T::kDefinition.durable ? kStores : Persistence::none,
                               T::kDefinition.idles};
    return as_defined(
        entity_type<T>(std::string(T::kDefinition.name), with_presets(std::move(options), kPresets),
                       std::move(factory), bind_defined<T, Index>()...),
        kPresets, T::kDefinition.indexes, {kMethodAt<T, Index>.subscription...});
  } else {
    return {};
  }
}

template <class T, class Factory>
EntityType type_from_definition(TypeOptions options, Factory factory) {
  if constexpr (require_definition<T>()) {
    constexpr std::size_t kMethods = std::tuple_size_v<decltype(T::kDefinition.methods)>;
    return make_defined<T>(std::move(options), std::move(factory),
                           std::make_index_sequence<kMethods>());
  } else {
    return {};
  }
}

}  // namespace detail

// What `Node::host<T>(options, factory)` hosts, for `ensure_hosted`, `TestCluster::deploy` and
// `describe_as_json`. It is `entity_type<T>` with these differences:
//
// - It is durable: by its events if T has a StoredEvent, and otherwise by its state. A
//   `persistence` in the options wins, unless the definition is `in_memory` (invalid_argument).
// - TypeOptions::strict_state is set.
// - An entity leaves memory after 5 idle minutes, unless the options have another idle_timeout or
//   `remember`, or the definition is `in_memory` or `never_idle`.
// - A message with an unknown key, or with nil for a value that cannot be empty, is decode_failed.
//   A struct may lack fields or be left out, and then has its defaults.
// - `host` refuses a release that could not load the stored data (config_mismatch).
template <class T, FactoryOf<T> Factory = ConstructorArguments<>>
EntityType defined_type(TypeOptions options = {}, Factory factory = {}) {
  return detail::type_from_definition<T>(std::move(options), std::move(factory));
}
template <class T, FactoryOf<T> Factory>
EntityType defined_type(Factory factory) {
  return detail::type_from_definition<T>({}, std::move(factory));
}

}  // namespace shardbus
