// msgpack adaptors for std::variant. Include codec.hpp instead of this file.
//
// A struct carries its name under the key `$type`; `static constexpr std::string_view kTypeName`
// replaces the name of the class. Other alternatives are told apart by their form.
#pragma once

#include <algorithm>
#include <variant>

#include "shardbus/values/shape.hpp"

namespace shardbus::detail {

// Adds `$type` to a packed map. Any other value is put under the key `$value`.
SHARDBUS_EXPORT std::string with_type_name(std::string_view name, std::string_view packed);
// The value that with_type_name was given. A new map is allocated in `zone`.
SHARDBUS_EXPORT msgpack::object without_type_name(const msgpack::object& data, msgpack::zone& zone);
// In a StoredScope, throws UnpackableValue unless `packed` is read as alternative `index`.
SHARDBUS_EXPORT void check_alternative(const Shape& variant, std::size_t index,
                                       std::string_view packed);

template <class... T>
constexpr bool have_distinct_names(const std::variant<T...>* /*variant*/) {
  const std::array<std::string_view, sizeof...(T)> names{(Named<T> ? stored_name<T>() : "")...};
  return ((!Named<T> || (!stored_name<T>().empty() &&
                         std::count(names.begin(), names.end(), stored_name<T>()) == 1)) &&
          ...);
}

template <class T>
std::string pack_alternative(const T& value) {
  msgpack::sbuffer buffer(kSmallBuffer);
  msgpack::packer<ExactStream>(buffer).pack(value);
  const std::string_view packed(buffer.data(), buffer.size());
  return Named<T> ? with_type_name(stored_name<T>(), packed) : std::string(packed);
}

template <std::size_t Index, class Variant>
void read_alternative(const msgpack::object& data, Variant& into) {
  using T = std::variant_alternative_t<Index, Variant>;
  if constexpr (Named<T>) {
    msgpack::zone zone(kSmallBuffer);
    into.template emplace<Index>(decoded<T>(without_type_name(data, zone)));
  } else {
    into.template emplace<Index>(decoded<T>(data));
  }
}

}  // namespace shardbus::detail

namespace msgpack::v1::adaptor {

template <shardbus::detail::InstanceOf<std::variant> T>
struct pack<T, void> {
  template <class Stream>
  msgpack::packer<Stream>& operator()(msgpack::packer<Stream>& to, const T& value) const {
    namespace own = shardbus::detail;
    const std::string packed =
        std::visit([](const auto& held) { return own::pack_alternative(held); }, value);
    own::check_alternative(own::shape_of<T>(), value.index(), packed);
    return own::append_packed(to, packed);
  }
};

template <shardbus::detail::InstanceOf<std::variant> T>
struct convert<T, void> {
  using OfValueModel = void;
  const msgpack::object& operator()(const msgpack::object& from, T& value) const {
    namespace own = shardbus::detail;
    static_assert(own::have_distinct_names(static_cast<const T*>(nullptr)),
                  "the structs in a variant need distinct names; give each namesake or template "
                  "`static constexpr std::string_view kTypeName`");
    const auto index = own::pick_alternative(own::shape_of<T>().parts, from);
    if (!index) throw std::invalid_argument(index.error().text());
    [&]<std::size_t... Index>(std::index_sequence<Index...>) {
      ((Index == *index ? own::read_alternative<Index>(from, value) : void()), ...);
    }
    (std::make_index_sequence<std::variant_size_v<T>>());
    return from;
  }
};

}  // namespace msgpack::v1::adaptor
