// Explains a missing msgpack macro, which msgpack-cxx reports in pages of its own templates. A
// detail of define.hpp.
#pragma once

#include <ctime>

#include "shardbus/values/outline.hpp"

namespace shardbus::detail {

// NOLINTBEGIN(bugprone-branch-clone): the second condition needs the first to fail
// Whether T is a struct without a macro, or a container of one.
template <class T>
constexpr bool lacks_macro() {
  if constexpr (std::is_void_v<T>) {
    return false;
  } else if constexpr (HasOwnForm<T> || PacksItself<T> || HasPlainForm<T>) {
    return false;
  } else if constexpr (!std::is_same_v<decltype(parts_of<T>()), Parts<>>) {
    return
        []<class... Part>(Parts<Part...>) { return (lacks_macro<Part>() || ...); }(parts_of<T>());
  } else if constexpr (requires { typename T::SubscribedEvent; }) {
    return lacks_macro<typename T::SubscribedEvent>();
  } else {
    return std::is_class_v<T> && !std::is_same_v<T, std::timespec> &&
           !cpp_name<T>().starts_with("std::") && !cpp_name<T>().starts_with("msgpack::");
  }
}
// NOLINTEND(bugprone-branch-clone)

struct MacroCheck {
  using Kind = Outline::Kind;
  Kind kind = Kind::opaque;
};

// Does nothing, and compiles only if T and all of its fields have their macros.
template <class T>
void require_macro() {
  static_assert(!lacks_macro<T>(),
                "a struct that is sent or stored has no msgpack macro; list its members in "
                "MSGPACK_DEFINE_MAP(...)");
  if constexpr (!std::is_void_v<T> && !lacks_macro<T>()) {
    if constexpr (outline_kind<T>() >= Outline::Kind::optional) {
      []<class... Part>(Parts<Part...>) { (require_macro<Part>(), ...); }(parts_of<T>());
      if constexpr (ListsItsFields<T>) (void)[](const T& value, FieldLister<MacroCheck>& lister) {
          value.msgpack_pack(lister);
        };
    }
  }
}

template <class T>
void add_listed(MacroCheck& /*record*/, std::string_view /*key*/, const T& /*value*/) {
  require_macro<T>();
}

}  // namespace shardbus::detail
