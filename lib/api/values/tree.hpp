// Questions about a decoded msgpack value that the checks in this folder share.
#pragma once

#include <string>
#include <string_view>

#include "shardbus/values/shape.hpp"

namespace shardbus::detail {

constexpr std::string_view kTypeKey = "$type";
constexpr std::string_view kValueKey = "$value";

// "integer", "map" and so on.
std::string kind_of(const msgpack::object& value);

// Empty unless it is a string.
inline std::string_view text_of(const msgpack::object& value) {
  if (value.type != msgpack::type::STR) return {};
  return {value.via.str.ptr, value.via.str.size};
}

// Null unless `map` is a map with that key.
inline msgpack::object* value_at(const msgpack::object& map, std::string_view key) {
  if (map.type != msgpack::type::MAP) return nullptr;
  for (msgpack::object_kv& pair : std::span(map.via.map.ptr, map.via.map.size)) {
    if (text_of(pair.key) == key) return &pair.val;
  }
  return nullptr;
}

inline std::string_view type_name_of(const msgpack::object& data) {
  const msgpack::object* const name = value_at(data, kTypeKey);
  return name == nullptr ? std::string_view() : text_of(*name);
}

// The value in {"$type": name, "$value": value}; null for anything else.
inline msgpack::object* wrapped_value(const msgpack::object& data) {
  return !type_name_of(data).empty() && data.via.map.size == 2 ? value_at(data, kValueKey)
                                                               : nullptr;
}
std::string wrap_value(std::string_view name, std::string_view packed);

inline const Shape* field_of(const Shape& record, std::string_view key) {
  for (const Shape& field : record.fields) {
    if (field.field == key) return &field;
  }
  return nullptr;
}

inline bool is_integer(const msgpack::object& value) {
  return value.type == msgpack::type::POSITIVE_INTEGER ||
         value.type == msgpack::type::NEGATIVE_INTEGER;
}
inline bool is_container(const msgpack::object& value) {
  return value.type == msgpack::type::MAP || value.type == msgpack::type::ARRAY;
}
inline bool is_float(const msgpack::object& value) {
  return value.type == msgpack::type::FLOAT32 || value.type == msgpack::type::FLOAT64;
}
inline WideInteger integer_of(const msgpack::object& value) {
  return value.type == msgpack::type::NEGATIVE_INTEGER ? WideInteger{value.via.i64}
                                                       : WideInteger{value.via.u64};
}

// A map's key as a step of a path in an error.
std::string key_text(const msgpack::object& key);

// Errors: decode_failed, naming the first key of `stored` that `known` lacks. Other languages may
// add keys that begin with `$`.
Status check_stored_keys(const msgpack::object& stored, const msgpack::object& known);

}  // namespace shardbus::detail
