// `define` and `method`: the declaration of an entity type, which its hosts and callers share.
// Include define.hpp instead of this file.
#pragma once

#include <array>
#include <concepts>
#include <cstdint>
#include <string_view>
#include <tuple>

#include "shardbus/description.hpp"
#include "shardbus/lifecycle.hpp"

namespace shardbus {

// A method that takes an M and answers an R; made by `method`. Threads: a plain value.
template <class M, class R>
struct DefinedMethod {
  using Message = M;
  using Reply = R;

  // Its handler must be `const`. See MethodAccess.
  [[nodiscard]] constexpr DefinedMethod read_only() const {
    return {name, MethodAccess::read_only, batches, batch_limit, coalesces, cancels};
  }
  // Read-only, and identical asks that are queued together share one execution.
  [[nodiscard]] constexpr DefinedMethod coalesced() const {
    return {name, MethodAccess::read_only, batches, batch_limit, true, cancels};
  }
  // Only for a type that is `in_memory`.
  [[nodiscard]] constexpr DefinedMethod reentrant() const {
    return {name, MethodAccess::reentrant, batches, batch_limit, coalesces, cancels};
  }
  // Its handler learns from Context::stop_token that the ask was cancelled.
  [[nodiscard]] constexpr DefinedMethod cancellable() const {
    return {name, access, batches, batch_limit, coalesces, true};
  }
  // Its handler takes up to `limit` queued messages, 1..10'000, as that of `on_batch` does.
  [[nodiscard]] constexpr DefinedMethod batch(std::uint32_t limit = 200) const {
    return {name, access, true, limit, coalesces, cancels};
  }

  std::string_view name;  // 1..128 bytes
  MethodAccess access = MethodAccess::exclusive;
  bool batches = false;
  std::uint32_t batch_limit = 0;
  bool coalesces = false;
  bool cancels = false;
  detail::DeclaredSubscription subscription{};  // none unless it has a method
};

// Declares the method `name`, which runs the overload of `handle` that takes an M. That returns an
// R, possibly in a Result or a Task, or takes a ReplyPort<R>.
template <class M, class R = void>
constexpr DefinedMethod<M, R> method(std::string_view name) {
  return {name};
}

namespace detail {

// It has room for one too many, so that the node can refuse that with its own message.
struct DefinedIndexes {
  struct Fields {
    std::array<std::string_view, 4> names{};
    std::size_t count = 0;
  };
  std::array<Fields, 9> all{};
  std::size_t count = 0;
};

}  // namespace detail

// Made by `define`. Threads: a plain value.
template <class... Methods>
struct Definition {
  // Nothing is stored. The state moves with its shard, and the entities never leave memory unless
  // the options give them an idle_timeout.
  [[nodiscard]] constexpr Definition in_memory() const {
    return {name, methods, false, false, indexes};
  }
  // The entities stay in memory when they are idle, as those with long timers must.
  [[nodiscard]] constexpr Definition never_idle() const {
    return {name, methods, durable, false, indexes};
  }
  // Adds an index on these fields of the view, which needs TypeOptions::view. A type may have 8.
  template <std::convertible_to<std::string_view>... Fields>
  [[nodiscard]] constexpr Definition index(Fields... fields) const {
    static_assert(sizeof...(Fields) >= 1 && sizeof...(Fields) <= 4, "an index has 1 to 4 fields");
    Definition more = *this;
    if (indexes.count < indexes.all.size())
      more.indexes.all.at(more.indexes.count++) = {{fields...}, sizeof...(Fields)};
    return more;
  }

  std::string_view name;  // 1..64 bytes
  std::tuple<Methods...> methods;
  bool durable = true;
  bool idles = true;
  detail::DefinedIndexes indexes{};
};

// Declares the entity type `name`. Store the result in a `static constexpr auto kDefinition` of the
// entity class, or of an empty base that callers can include without the entity's code.
template <class... M, class... R>
constexpr Definition<DefinedMethod<M, R>...> define(std::string_view name,
                                                    DefinedMethod<M, R>... methods) {
  return {name, {methods...}};
}

}  // namespace shardbus
