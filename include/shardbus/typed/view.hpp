// Recognises the `view()` of an entity class.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <type_traits>

#include "shardbus/codec.hpp"

namespace shardbus::detail {

// Only what is sure to be packable, because a class may have a `view()` for another purpose.
template <class V>
inline constexpr bool kIsViewDocument = requires(const V& value,
                                                 msgpack::packer<ExactStream>& out) {
  value.msgpack_pack(out);
};
template <class V>
inline constexpr bool kIsViewDocument<std::optional<V>> = kIsViewDocument<V>;
template <class V>
inline constexpr bool kIsViewDocument<std::map<std::string, V>> =
    std::is_integral_v<V> || std::is_same_v<V, double> || std::is_same_v<V, std::string> ||
    kIsViewDocument<V>;

template <class T>
concept HasView = kIsViewDocument<std::remove_cvref_t<decltype(std::declval<const T&>().view())>>;

}  // namespace shardbus::detail
