#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <cstdio>
#include <ctime>
#include <span>

#include "http/gateway/json.hpp"
#include "http/text.hpp"
#include "wire/text.hpp"

namespace shardbus::http {

namespace {

constexpr std::size_t kReplyDepthMax = 256;

void append_quoted(std::string& out, std::string_view text) {
  out += '"';
  for (const char c : text) {
    if (static_cast<unsigned char>(c) < ' ' || c == '\x7f') {
      out += c == '\n' ? "\\n" : "\\u00" + to_hex({&c, 1});
      continue;
    }
    if (c == '"' || c == '\\') out += '\\';
    out += c;
  }
  out += '"';
}

void append_form(std::string& out, const char* form, std::string_view text) {
  out.append("{\"").append(form).append("\":\"").append(text).append("\"}");
}

void append_double(std::string& out, double value) {
  if (std::isnan(value)) return append_form(out, "$float", "nan");
  if (std::isinf(value)) return append_form(out, "$float", value > 0 ? "inf" : "-inf");
  std::array<char, 32> buffer{};
  const std::string_view text(
      buffer.data(), std::to_chars(buffer.data(), buffer.data() + buffer.size(), value).ptr);
  out.append(text).append(text.find_first_of(".e") == std::string_view::npos ? ".0" : "");
}

// False: `bytes` are no timestamp that RFC 3339 can express.
bool append_time(std::string& out, std::string_view bytes) {
  const auto number = [](std::string_view part) {
    std::uint64_t value = 0;
    for (const char byte : part) value = value << 8 | static_cast<unsigned char>(byte);
    return value;
  };
  const bool wide = bytes.size() == 12;
  if (bytes.size() != 4 && bytes.size() != 8 && !wide) return false;
  const std::uint64_t low = number(bytes.substr(wide ? 4 : 0));
  const std::uint64_t nanos = wide ? number(bytes.substr(0, 4)) : low >> 34;
  const auto seconds = static_cast<std::time_t>(wide ? low : low & ((std::uint64_t{1} << 34) - 1));
  std::tm utc{};
  if (nanos > 999'999'999 || gmtime_r(&seconds, &utc) == nullptr) return false;
  if (utc.tm_year < -1900 || utc.tm_year > 9999 - 1900) return false;
  std::array<char, 96> text{};
  std::snprintf(text.data(), text.size(), "\"%04d-%02d-%02dT%02d:%02d:%02d.%09u",
                utc.tm_year + 1900, utc.tm_mon + 1, utc.tm_mday, utc.tm_hour, utc.tm_min,
                utc.tm_sec, static_cast<unsigned>(nanos));
  out += text.data();
  out.erase(out.find_last_not_of('0') + (nanos == 0 ? 0 : 1)).append("Z\"");
  return true;
}

void append_extension(std::string& out, const msgpack::object_ext& extension) {
  const std::string_view bytes(extension.data(), extension.size);
  if (extension.type() == -1 && append_time(out, bytes)) return;
  out += "{\"$ext\":[" + std::to_string(extension.type()) + ",\"" + to_hex(bytes) + "\"]}";
}

void append_map(std::string& out, std::span<const msgpack::object_kv> entries) {
  const bool plain = std::all_of(entries.begin(), entries.end(), [&](const auto& entry) {
    if (entry.key.type != msgpack::type::STR) return false;
    const std::string_view key(entry.key.via.str.ptr, entry.key.via.str.size);
    return wire::valid_utf8(key) && (entries.size() > 1 || !is_form(key));
  });
  out += plain ? "{" : "{\"$map\":[[";
  for (const msgpack::object_kv& entry : entries) {
    if (&entry != entries.data()) out += plain ? "," : "],[";
    append_json(out, entry.key);
    out += plain ? ':' : ',';
    append_json(out, entry.val);
  }
  out += plain ? "}" : "]]}";
}

}  // namespace

void append_json(std::string& out, const msgpack::object& value) {
  switch (value.type) {
    case msgpack::type::NIL:
      return (void)out.append("null");
    case msgpack::type::BOOLEAN:
      return (void)out.append(value.via.boolean ? "true" : "false");
    case msgpack::type::POSITIVE_INTEGER:
      return (void)out.append(std::to_string(value.via.u64));
    case msgpack::type::NEGATIVE_INTEGER:
      return (void)out.append(std::to_string(value.via.i64));
    case msgpack::type::FLOAT32:
    case msgpack::type::FLOAT64:
      return append_double(out, value.via.f64);
    case msgpack::type::STR: {
      const std::string_view text(value.via.str.ptr, value.via.str.size);
      return wire::valid_utf8(text) ? append_quoted(out, text)
                                    : append_form(out, "$str", to_hex(text));
    }
    case msgpack::type::BIN:
      return append_form(out, "$bin", to_hex({value.via.bin.ptr, value.via.bin.size}));
    case msgpack::type::EXT:
      return append_extension(out, value.via.ext);
    case msgpack::type::MAP:
      return append_map(out, {value.via.map.ptr, value.via.map.size});
    case msgpack::type::ARRAY:
      out += '[';
      for (std::uint32_t i = 0; i < value.via.array.size; ++i) {
        if (i > 0) out += ',';
        append_json(out, value.via.array.ptr[i]);
      }
      out += ']';
  }
}

Result<msgpack::object_handle> unpack_reply(std::string_view payload) {
  if (payload.empty()) return msgpack::object_handle();
  // First without a tree, for which msgpack would allocate whatever sizes the bytes claim.
  msgpack::null_visitor skip;
  std::size_t end = 0;
  if (!msgpack::parse(payload.data(), payload.size(), end, skip) || end != payload.size())
    return Status(Errc::decode_failed, "the reply is not one MessagePack value, so it has no JSON");
  try {
    return msgpack::unpack(payload.data(), payload.size(), nullptr, nullptr,
                           {end, end, end, end, end, kReplyDepthMax});
  } catch (const msgpack::unpack_error&) {
    return Status(Errc::decode_failed,
                  "the reply is nested more than " + std::to_string(kReplyDepthMax) + " deep");
  }
}

Result<std::string> to_json(std::string_view payload) {
  const Result<msgpack::object_handle> value = unpack_reply(payload);
  if (!value) return value.error();
  std::string text;
  append_json(text, value->get());
  return text;
}

std::string json_string(std::string_view bytes) {
  std::string text;
  append_quoted(text, as_utf8(bytes));
  return text;
}

}  // namespace shardbus::http
