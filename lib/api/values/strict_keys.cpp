// Finds payload keys that decoding ignored.
#include <map>
#include <span>

#include "api/values/tree.hpp"
#include "shardbus/methods.hpp"

namespace shardbus::detail {

namespace {

using Fields = std::map<std::string, const msgpack::object*>;

Fields fields_of(const msgpack::object& map, bool numbers) {
  Fields fields;
  for (const msgpack::object_kv& pair : std::span(map.via.map.ptr, map.via.map.size)) {
    if (pair.key.type == msgpack::type::STR) fields[pair.key.as<std::string>()] = &pair.val;
    if (numbers && is_integer(pair.key)) fields[key_text(pair.key)] = &pair.val;
  }
  return fields;
}

Status unknown_key(const std::string& key, const Fields& known) {
  std::string names;
  for (const auto& field : known) names.append(names.empty() ? "" : ", ").append(field.first);
  return {Errc::decode_failed,
          "unknown key \"" + key + "\"; expected: " + (names.empty() ? "no keys" : names)};
}

// `stored`: keys with `$` may be unknown, and maps with integer keys are searched too.
Status compare_keys(const msgpack::object& given, const msgpack::object& known,
                    const std::string& path, bool stored = false) {
  if (given.type != known.type) return {};
  if (given.type == msgpack::type::ARRAY) {
    for (std::uint32_t i = 0; i < std::min(given.via.array.size, known.via.array.size); ++i) {
      Status element = compare_keys(given.via.array.ptr[i], known.via.array.ptr[i], path, stored);
      if (!element) return element;
    }
  } else if (given.type == msgpack::type::MAP) {
    const Fields fields = fields_of(known, stored);
    for (const auto& [key, value] : fields_of(given, stored)) {
      const auto found = fields.find(key);
      if (found == fields.end() && stored && key.starts_with('$') && key != kValueKey) continue;
      if (found == fields.end()) return unknown_key(path + key, fields);
      Status nested = compare_keys(*value, *found->second, path + key + ".", stored);
      if (!nested) return nested;
    }
  }
  return {};
}

}  // namespace

Status check_stored_keys(const msgpack::object& stored, const msgpack::object& known) {
  return compare_keys(stored, known, {}, true);
}

Status check_keys(std::string_view payload, std::string_view known) {
  if (payload.empty()) return {};
  return compare_keys(*msgpack::unpack(payload.data(), payload.size()),
                      *msgpack::unpack(known.data(), known.size()), {});
}

}  // namespace shardbus::detail
