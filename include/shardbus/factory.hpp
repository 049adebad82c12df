// How entities get what they depend on, without global variables.
#pragma once

#include <concepts>
#include <tuple>
#include <type_traits>
#include <utility>

#include "shardbus/context.hpp"

namespace shardbus {

// Made by `construct_with`.
template <class... Values>
struct ConstructorArguments {
  std::tuple<Values...> values;
};

// For `Node::host`: each entity is `T(context, values...)` if T has that constructor, and otherwise
// `T(values...)`.
//
// Ownership: the node keeps a copy of each value, and passes it as const. What `std::ref` refers to
// must outlive the node.
template <class... Values>
ConstructorArguments<std::unwrap_ref_decay_t<Values>...> construct_with(Values&&... values) {
  return {std::make_tuple(std::forward<Values>(values)...)};
}

namespace detail {

template <class T, class... Values>
T make_object(const ConstructorArguments<Values...>& arguments, const Context& context) {
  const auto construct = [&](auto&... values) {
    if constexpr (std::is_constructible_v<T, const Context&, decltype(values)...>) {
      return T(context, values...);
    } else {
      return T(values...);
    }
  };
  return std::apply(construct, arguments.values);
}

template <class T, class Factory>
requires std::invocable<const Factory&> || std::invocable<const Factory&, const Context&> T
make_object(const Factory& factory, const Context& context) {
  if constexpr (std::invocable<const Factory&, const Context&>) {
    return factory(context);
  } else {
    return factory();
  }
}

}  // namespace detail

// The result of `construct_with`, or a function that takes nothing or `const Context&` and returns
// a T, which need not be movable. It runs for each activation, also after a move or a rollback.
//
// Threads: with NodeOptions::workers, several may call it at once.
// Errors: what it throws fails the message, as if the constructor had thrown it.
template <class Factory, class T>
concept FactoryOf = requires(const Factory& factory, const Context& context) {
  detail::make_object<T>(factory, context);
};

}  // namespace shardbus
