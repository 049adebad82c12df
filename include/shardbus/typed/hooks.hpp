// Finds and calls the lifecycle hooks of a C++ type. A detail of entity.hpp.
#pragma once

#include <string>
#include <type_traits>
#include <vector>

#include "shardbus/methods.hpp"

namespace shardbus::detail {

// Calls a hook, `load` or `apply`, and throws an error that it returns unless that is `ignored`.
template <class Call>
void call_checked(Call call, bool ignored = false) {
  using R = std::remove_cvref_t<decltype(call())>;
  static_assert(!CoroutineType<R>,
                "this coroutine would never be awaited: a hook that waits must return "
                "shardbus::Task<>, and `load` and `apply` cannot wait");
  if constexpr (std::is_same_v<R, Status>) {
    if (const Status status = call(); !ignored) status.check();
  } else if constexpr (InstanceOf<R, Result>) {
    if (const R result = call(); !result && !ignored) result.error().check();
  } else {
    (void)call();
  }
}

// GCC warns about the coroutine's frame if the entity is in an anonymous namespace.
#pragma GCC diagnostic push
#ifndef __clang__
#pragma GCC diagnostic ignored "-Wsubobject-linkage"
#endif
template <class Call>
Task<> run_hook(Call call) {
  if constexpr (!kIsTask<decltype(call())>) {
    call_checked(call);
  } else if constexpr (std::is_same_v<decltype(call()), Task<>>) {
    co_await call();
  } else {
    auto result = co_await call();
    call_checked([&] { return std::move(result); });
  }
  co_return;
}
#pragma GCC diagnostic pop

struct NoHook {};

template <class T>
decltype(auto) call_activation_hook(T& entity, Context& context) {
  if constexpr (requires { entity.on_activate(context); }) {
    return entity.on_activate(context);
  } else if constexpr (requires { entity.on_activate(); }) {
    return entity.on_activate();
  } else {
    return NoHook();
  }
}

template <class T>
decltype(auto) call_deactivation_hook(T& entity, Context& context, StopReason& reason) {
  if constexpr (requires { entity.on_deactivate(context, reason); }) {
    return entity.on_deactivate(context, reason);
  } else if constexpr (requires { entity.on_deactivate(reason, context); }) {
    return entity.on_deactivate(reason, context);
  } else if constexpr (requires { entity.on_deactivate(context); }) {
    return entity.on_deactivate(context);
  } else if constexpr (requires { entity.on_deactivate(reason); }) {
    return entity.on_deactivate(reason);
  } else if constexpr (requires { entity.on_deactivate(); }) {
    return entity.on_deactivate();
  } else {
    return NoHook();
  }
}

template <class T>
concept HasActivationHook =
    !std::is_same_v<NoHook,
                    decltype(call_activation_hook(std::declval<T&>(), std::declval<Context&>()))>;
template <class T>
concept HasDeactivationHook =
    !std::is_same_v<NoHook,
                    decltype(call_deactivation_hook(std::declval<T&>(), std::declval<Context&>(),
                                                    std::declval<StopReason&>()))>;

// A name that both bases have is ambiguous, even if it is private or overloaded in T.
struct HookNames {
  int on_activate, on_deactivate;
};
template <class T>
struct WithHookNames : std::conditional_t<std::is_final_v<T> || std::is_union_v<T>, NoHook, T>,
                       HookNames {};

// Members that look like hooks and never run. They may be the application's own functions, so they
// are reported and not refused.
template <class T>
void note_unused_hooks(std::vector<std::string>& warnings) {
  // NOLINTBEGIN(bugprone-macro-parentheses): the arguments are member names
#define SHARDBUS_UNUSABLE(hook, parameters)                             \
  if (                                                                  \
      requires { &T::hook; } || !requires { &WithHookNames<T>::hook; }) \
  warnings.emplace_back(#hook " is never called; make it public, with the parameters " parameters)
#define SHARDBUS_MISSPELT(name, hook) \
  if (requires { &T::name; }) warnings.emplace_back(#name " is not a hook; rename it to " #hook)
  // NOLINTEND(bugprone-macro-parentheses)
  if constexpr (!HasActivationHook<T>) {
    SHARDBUS_UNUSABLE(on_activate, "(Context&)");
    SHARDBUS_MISSPELT(onActivate, on_activate);
    SHARDBUS_MISSPELT(OnActivate, on_activate);
    SHARDBUS_MISSPELT(on_activated, on_activate);
    SHARDBUS_MISSPELT(on_activation, on_activate);
  }
  if constexpr (!HasDeactivationHook<T>) {
    SHARDBUS_UNUSABLE(on_deactivate, "(Context&, StopReason)");
    SHARDBUS_MISSPELT(onDeactivate, on_deactivate);
    SHARDBUS_MISSPELT(OnDeactivate, on_deactivate);
    SHARDBUS_MISSPELT(on_deactivated, on_deactivate);
    SHARDBUS_MISSPELT(on_deactivation, on_deactivate);
    SHARDBUS_MISSPELT(on_passivate, on_deactivate);
  }
#undef SHARDBUS_MISSPELT
#undef SHARDBUS_UNUSABLE
}

}  // namespace shardbus::detail
