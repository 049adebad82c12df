// What the codec can tell about a C++ type at compile time. A detail of codec.hpp.
#pragma once

#include <msgpack.hpp>
#include <string_view>
#include <type_traits>
#include <variant>

namespace shardbus {
template <class Key, class Value>
class Map;
}  // namespace shardbus

namespace shardbus::detail {

template <class T, template <class...> class Template>
inline constexpr bool kIsInstance = false;
template <template <class...> class Template, class... Argument>
inline constexpr bool kIsInstance<Template<Argument...>, Template> = true;
template <class T, template <class...> class... Template>
concept InstanceOf = (kIsInstance<T, Template> || ...);

template <class T>
concept Pointer = InstanceOf<T, std::unique_ptr, std::shared_ptr>;
template <class T>
concept Nullable = Pointer<T> || InstanceOf<T, std::optional>;
template <class T>
concept Sequence = InstanceOf<T, std::vector, std::deque, std::list, std::forward_list>;
template <class T>
concept AnySet =
    InstanceOf<T, std::set, std::multiset, std::unordered_set, std::unordered_multiset>;
template <class T>
concept AnyMap =
    InstanceOf<T, std::map, std::multimap, std::unordered_map, std::unordered_multimap, Map>;

template <class T>
concept PacksItself = requires(const T& value, msgpack::packer<msgpack::sbuffer>& packer) {
  value.msgpack_pack(packer);
};
template <class T>
concept UnpacksItself = requires(T& value, const msgpack::object& object) {
  value.msgpack_unpack(object);
};

// A message that has a name and nothing else.
template <class T>
concept FieldlessMessage = std::is_empty_v<T> && std::is_aggregate_v<T> && !PacksItself<T>;

// The application has specialised msgpack::adaptor::convert, so the form is its own.
template <class T>
concept HasOwnAdaptor =
    !std::is_base_of_v<msgpack::v2::adaptor::convert<T>, msgpack::adaptor::convert<T>>;

template <class T>
concept StandardNullable = Nullable<T> && !HasOwnAdaptor<T>;

// The type is read by one of the adaptors in this folder.
template <class T>
concept ModelValue = requires {
  typename msgpack::adaptor::convert<T>::OfValueModel;
};
template <class T>
concept ModelVariant = InstanceOf<T, std::variant> && ModelValue<T>;

template <class Class, class Member>
Class* class_of_member(Member Class::*);

// It has the three functions of MSGPACK_DEFINE*, all from one class.
template <class T>
concept MacroRecord =
    !HasOwnAdaptor<T> && PacksItself<T> &&
    std::is_same_v<decltype(class_of_member(&T::msgpack_unpack)),
                   decltype(class_of_member(&T::template msgpack_object<msgpack::object>))>;

// The qualified name, as GCC and Clang print it.
template <class T>
constexpr auto cpp_name() {
  const std::string_view signature = __PRETTY_FUNCTION__;
  const std::size_t begin = signature.find("T = ") + 4;
  return signature.substr(begin, signature.size() - 1 - begin);
}

template <class T>
constexpr std::string_view macro_owner_name() {
  if constexpr (MacroRecord<T>)
    return cpp_name<std::remove_pointer_t<decltype(class_of_member(&T::msgpack_unpack))>>();
  return {};
}

template <class T>
concept DeclaresTypeName = requires {
  std::string_view(T::kTypeName);
};

// What `$type` holds. It is empty for a template, whose name depends on the compiler.
template <class T>
constexpr std::string_view stored_name() {
  if constexpr (DeclaresTypeName<T>) {
    return T::kTypeName;
  } else {
    const std::string_view name = cpp_name<T>();
    return name.ends_with('>') ? std::string_view() : name.substr(name.rfind(':') + 1);
  }
}

// A class that is written as its text, such as Decimal.
template <class T>
inline constexpr bool kIsTextValue = false;

// A class of the application, which carries its name where several types can stand.
template <class T>
concept Named =
    std::is_class_v<T> && !kIsTextValue<T> && !cpp_name<T>().starts_with("std::") &&
    !cpp_name<T>().starts_with("msgpack::") && (PacksItself<T> || !stored_name<T>().empty());

}  // namespace shardbus::detail
