// Writes and reads states and events: what comes back is equal, or it is refused. A detail of
// entity.hpp.
#pragma once

#include <string>
#include <string_view>

#include "shardbus/codec.hpp"

namespace shardbus::detail {

// msgpack-cxx cannot be asked this: it fails to compile.
template <class T>
constexpr bool can_pack() {
  if constexpr (std::is_const_v<T> || std::is_reference_v<T> || std::is_void_v<T> ||
                std::is_pointer_v<T> || std::is_array_v<T> || !requires { sizeof(T); }) {
    return false;
  } else if constexpr (Nullable<T>) {
    if constexpr (Pointer<T>) {
      return can_pack<typename T::element_type>();
    } else {
      return can_pack<typename T::value_type>();
    }
  } else if constexpr (Sequence<T> || AnySet<T> || kIsArray<T>) {
    return can_pack<typename T::value_type>();
  } else if constexpr (AnyMap<T>) {
    return can_pack<typename T::key_type>() && can_pack<typename T::mapped_type>();
  } else if constexpr (InstanceOf<T, std::pair, std::tuple, std::variant>) {
    if constexpr (ModelVariant<T>) {
      if (!have_distinct_names(static_cast<T*>(nullptr))) return false;
    }
    return []<template <class...> class Tuple, class... Part>(Tuple<Part...>*) {
      return (can_pack<Part>() && ...);
    }(static_cast<T*>(nullptr));
  } else {
    using Fallback = msgpack::v2::adaptor::pack<T>;
    return std::is_default_constructible_v<T> &&
           (std::is_integral_v<T> || OneOf<T, float, double, std::string> || HasPlainForm<T> ||
            (PacksItself<T> && UnpacksItself<T>) ||
            (HasOwnAdaptor<T> && !std::is_base_of_v<Fallback, msgpack::adaptor::pack<T>>));
  }
}

// As `pack`. Throws ResultError (invalid_argument) for a value that would come back different.
template <class T>
std::string_view pack_stored(const T& value) {
  const StoredScope scope;
  try {
    return pack(value);
  } catch (const UnpackableValue& error) {
    throw_unstorable(error, {pack_buffer().data(), pack_buffer().size()});
  }
}

// A stored state or event on its way into a C++ value. Views in that value point into this object
// and into the bytes. Errors: all functions throw ResultError (decode_failed).
class SHARDBUS_EXPORT StoredData {
 public:
  StoredData(std::string_view bytes, Fit fit);

  [[nodiscard]] const msgpack::object& tree() const { return tree_; }
  [[nodiscard]] bool is_strict() const { return fit_ >= Fit::strict; }
  void drop_type_name() { tree_ = without_type_name(tree_, zone_); }

  // A field that is not stored keeps the value that it has in `into`.
  template <class T>
  void read(T& into) {
    if constexpr (FieldlessMessage<T>) {
      if (!tree_.is_nil()) read_fieldless(cpp_name<T>(), stored_name<T>());
    } else {
      read(shape_of<T>(), std::addressof(into), [](msgpack::object& tree, void* value) {
        detail::convert(tree, *static_cast<T*>(value));
      });
    }
  }

 private:
  void read_fieldless(std::string_view type, std::string_view name);
  void read(const Shape& shape, void* into, void (*convert)(msgpack::object&, void*));

  msgpack::zone zone_{kUnpackZone};
  msgpack::object tree_;
  Fit fit_;
  bool empty_;
};

// The Fit for the entity whose code is running. `strict`: see TypeOptions::strict_state.
SHARDBUS_EXPORT Fit current_fit(bool strict);

template <class Class, class R, class Parameter>
std::remove_cvref_t<Parameter>* parameter_of(R (Class::*)(Parameter));

// The compiler would narrow a number in silence, so it is read as the type that receives it.
template <class From, class To>
concept Narrows =
    std::is_arithmetic_v<From> && std::is_arithmetic_v<To> && !OneOf<bool, From, To> &&
    !OneOf<long double, To> &&
    (sizeof(To) < sizeof(From) || std::is_integral_v<To> != std::is_integral_v<From>);
template <class Stored, class Parameter>
using Received = std::conditional_t<Narrows<Stored, Parameter>, Parameter, Stored>;

}  // namespace shardbus::detail
