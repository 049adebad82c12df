#include "api/values/tree.hpp"

namespace shardbus::detail {

std::string kind_of(const msgpack::object& value) {
  switch (value.type) {
    case msgpack::type::NIL:
      return "nil";
    case msgpack::type::BOOLEAN:
      return "boolean";
    case msgpack::type::POSITIVE_INTEGER:
    case msgpack::type::NEGATIVE_INTEGER:
      return "integer";
    case msgpack::type::FLOAT32:
    case msgpack::type::FLOAT64:
      return "float";
    case msgpack::type::STR:
      return "string";
    case msgpack::type::BIN:
      return "binary";
    case msgpack::type::ARRAY:
      return "array";
    case msgpack::type::MAP:
      return "map";
    default:
      return value.via.ext.type() == -1 ? "timestamp" : "extension";
  }
}

std::string key_text(const msgpack::object& key) {
  constexpr std::size_t kShown = 64;
  if (key.type == msgpack::type::POSITIVE_INTEGER) return std::to_string(key.via.u64);
  if (key.type == msgpack::type::NEGATIVE_INTEGER) return std::to_string(key.via.i64);
  const bool shown = key.type == msgpack::type::STR && key.via.str.size <= kShown;
  return shown ? std::string(text_of(key)) : kind_of(key);
}

}  // namespace shardbus::detail
