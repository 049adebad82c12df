// From MessagePack to JSON, for the library, the gateway and the programs. Not part of the API.
#pragma once

#include <cstdint>
#include <msgpack.hpp>
#include <string>
#include <string_view>

#include "shardbus/export.hpp"

namespace shardbus::detail {

// What becomes of a value that JSON lacks. Bytes are always {"$bin": "hex"}.
enum class JsonGaps : std::uint8_t {
  forms,      // it becomes $str, $ext, $float or $map
  refused,    // it throws UnfitForJson, as does U+0000; an integer key becomes text
  unchecked,  // the caller vouches for texts and keys
};

// Times of one width sort as text.
enum class JsonTimes : std::uint8_t { extension, shortest, one_width };

struct JsonStyle {
  JsonGaps gaps = JsonGaps::forms;
  JsonTimes times = JsonTimes::extension;
  int depth_max = INT32_MAX;      // a deeper value throws UnfitForJson
  bool short_floats = false;      // a 32-bit float has only the digits that it needs as such
  bool readable_escapes = false;  // a line feed is \n, and DEL is escaped
  bool distinct_keys = false;     // a map that repeats a key becomes $map
  bool spaced = false;            // a space follows commas and colons, except in $map and $ext
};

struct UnfitForJson {
  std::string problem;
  std::string path{};  // such as ".order.total"
};

// Where gaps are refused, a timestamp of a wrong size throws msgpack::type_error.
SHARDBUS_EXPORT void write_json(std::string& out, const msgpack::object& value,
                                const JsonStyle& style);

// Whether an object with only this key stands for a value that JSON lacks.
inline bool is_json_form(std::string_view key) {
  return key == "$bin" || key == "$str" || key == "$ext" || key == "$float" || key == "$map";
}

}  // namespace shardbus::detail
