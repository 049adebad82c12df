// Finds payload keys that decoding ignored.
#include <map>
#include <span>

#include "shardbus/entity.hpp"

namespace shardbus::detail {

namespace {

using Fields = std::map<std::string_view, const msgpack::object*>;

Fields fields_of(const msgpack::object& map) {
  Fields fields;
  for (const msgpack::object_kv& pair : std::span(map.via.map.ptr, map.via.map.size)) {
    if (pair.key.type == msgpack::type::STR) fields[pair.key.as<std::string_view>()] = &pair.val;
  }
  return fields;
}

Status unknown_key(const std::string& key, const Fields& known) {
  std::string names;
  for (const auto& field : known) names.append(names.empty() ? "" : ", ").append(field.first);
  return {Errc::decode_failed,
          "unknown key \"" + key + "\"; expected: " + (names.empty() ? "no keys" : names)};
}

// Keys that begin with one of the characters `ignored` may be unknown.
Status compare_keys(const msgpack::object& given, const msgpack::object& known,
                    const std::string& path, std::string_view ignored = {}) {
  if (given.type != known.type) return {};
  if (given.type == msgpack::type::ARRAY) {
    for (std::uint32_t i = 0; i < std::min(given.via.array.size, known.via.array.size); ++i) {
      Status element = compare_keys(given.via.array.ptr[i], known.via.array.ptr[i], path, ignored);
      if (!element) return element;
    }
  } else if (given.type == msgpack::type::MAP) {
    const Fields fields = fields_of(known);
    for (const auto& [key, value] : fields_of(given)) {
      const auto found = fields.find(key);
      if (found == fields.end() && key.find_first_of(ignored) == 0) continue;
      if (found == fields.end()) return unknown_key(path + std::string(key), fields);
      Status nested = compare_keys(*value, *found->second, path + std::string(key) + ".", ignored);
      if (!nested) return nested;
    }
  }
  return {};
}

}  // namespace

Status check_stored_keys(std::string_view stored, std::string_view known) {
  if (stored.empty() || stored == known) return {};
  const Status keys = compare_keys(*msgpack::unpack(stored.data(), stored.size()),
                                   *msgpack::unpack(known.data(), known.size()), {}, "$");
  if (keys) return {};
  return {
      keys.code(),
      keys.text() + "; after a change of fields, raise the version and set TypeOptions::upgrade"};
}

Status check_keys(std::string_view payload, std::string_view known) {
  if (payload.empty()) return {};
  return compare_keys(*msgpack::unpack(payload.data(), payload.size()),
                      *msgpack::unpack(known.data(), known.size()), {});
}

}  // namespace shardbus::detail
