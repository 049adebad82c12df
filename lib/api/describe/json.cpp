// describe_as_json.
#include <span>

#include "api/describe/type_description.hpp"

namespace shardbus {
namespace {

void append_json_text(std::string& json, std::string_view text) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  json += '"';
  for (const char letter : text) {
    const auto code = static_cast<unsigned char>(letter);
    if (code < 0x20) {
      json.append("\\u00").append({kDigits[code >> 4U], kDigits[code & 0xfU]});
    } else {
      json.append(letter == '"' || letter == '\\' ? "\\" : "").push_back(letter);
    }
  }
  json += '"';
}

// Only for what a description can hold: its keys are texts, and its defaults are zero values.
void append_json(std::string& json, const msgpack::object& value) {
  const char* separator = "";
  switch (value.type) {
    case msgpack::type::STR:
      return append_json_text(json, value.as<std::string_view>());
    case msgpack::type::ARRAY:
      json += '[';
      for (const msgpack::object& item : value.via.array)
        append_json(json.append(std::exchange(separator, ", ")), item);
      json += ']';
      return;
    case msgpack::type::MAP:
      json += '{';
      for (const auto& [key, item] : value.via.map) {
        append_json(json.append(std::exchange(separator, ", ")), key);
        append_json(json.append(": "), item);
      }
      json += '}';
      return;
    case msgpack::type::BIN:
      json += R"({"$bin": ""})";
      return;
    case msgpack::type::BOOLEAN:
      json += value.via.boolean ? "true" : "false";
      return;
    default:
      json += value.is_nil() ? "null" : std::to_string(value.as<std::uint64_t>());
  }
}

}  // namespace

std::string describe_as_json(const std::vector<EntityType>& types) {
  std::string json = "{";
  for (const EntityType& type : types) {
    append_json_text(json.append(&type == types.data() ? "\n  " : ",\n  "), type.name);
    const std::string packed = detail::packed_description(type);
    append_json(json.append(": "), *msgpack::unpack(packed.data(), packed.size()));
  }
  return json + "\n}\n";
}

}  // namespace shardbus
