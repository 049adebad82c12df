#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <cstdio>
#include <ctime>
#include <set>
#include <span>

#include "shardbus/detail/json_writer.hpp"
#include "wire/text.hpp"

namespace shardbus::detail {
namespace {

class JsonWriter {
 public:
  JsonWriter(std::string& out, const JsonStyle& style) : out_(out), style_(style) {}

  void value(const msgpack::object& item, int depth) {
    if (depth > style_.depth_max) refuse_depth();
    switch (item.type) {
      case msgpack::type::NIL:
        return raw("null");
      case msgpack::type::BOOLEAN:
        return raw(item.via.boolean ? "true" : "false");
      case msgpack::type::POSITIVE_INTEGER:
        return number(item.via.u64);
      case msgpack::type::NEGATIVE_INTEGER:
        return number(item.via.i64);
      case msgpack::type::FLOAT32:
        return style_.short_floats ? real(static_cast<float>(item.via.f64)) : real(item.via.f64);
      case msgpack::type::FLOAT64:
        return real(item.via.f64);
      case msgpack::type::STR:
        return text(text_of(item));
      case msgpack::type::BIN:
        return hex(style_.spaced ? R"({"$bin": ")" : R"({"$bin":")",
                   {item.via.bin.ptr, item.via.bin.size}, "\"}");
      case msgpack::type::EXT:
        return extension(item);
      case msgpack::type::MAP:
        return map({item.via.map.ptr, item.via.map.size}, depth + 1);
      case msgpack::type::ARRAY:
        out_ += '[';
        for (std::uint32_t i = 0; i < item.via.array.size; ++i) {
          if (i > 0) separate(',');
          value(item.via.array.ptr[i], depth + 1);
        }
        out_ += ']';
    }
  }

 private:
  using Entries = std::span<const msgpack::object_kv>;

  static std::string_view text_of(const msgpack::object& item) {
    return {item.via.str.ptr, item.via.str.size};
  }
  [[noreturn]] void refuse_depth() const {
    throw UnfitForJson{"is nested more than " + std::to_string(style_.depth_max) +
                       " deep; flatten it"};
  }
  void gap(const char* problem) const {
    if (style_.gaps == JsonGaps::refused) throw UnfitForJson{problem};
  }
  void raw(std::string_view piece) { out_ += piece; }
  void separate(char sign) {
    out_ += sign;
    if (style_.spaced) out_ += ' ';
  }
  void hex(std::string_view before, std::string_view bytes, std::string_view after) {
    constexpr std::string_view kDigits = "0123456789abcdef";
    raw(before);
    for (const char byte : bytes) {
      out_ += kDigits[static_cast<unsigned char>(byte) / 16];
      out_ += kDigits[static_cast<unsigned char>(byte) % 16];
    }
    raw(after);
  }

  template <class Number>
  void number(Number item) {
    std::array<char, 32> digits;
    raw({digits.data(), std::to_chars(digits.data(), digits.data() + digits.size(), item).ptr});
  }

  template <class Float>
  void real(Float item) {
    if (!std::isfinite(item)) {
      gap("is NaN or infinite, which JSON lacks; use null");
      if (std::isnan(item)) return raw(R"({"$float":"nan"})");
      return raw(item > 0 ? R"({"$float":"inf"})" : R"({"$float":"-inf"})");
    }
    const auto start = std::ssize(out_);
    number(item);
    if (std::none_of(out_.begin() + start, out_.end(), [](char c) { return c == '.' || c == 'e'; }))
      raw(".0");
  }

  void text(std::string_view item) {
    // Most texts are plain ASCII, which needs neither a second look nor an escape.
    const auto is_plain = [](unsigned char c) {
      return c >= ' ' && c <= '~' && c != '"' && c != '\\';
    };
    const std::string_view rest(std::find_if_not(item.begin(), item.end(), is_plain), item.end());
    if (!rest.empty() && style_.gaps != JsonGaps::unchecked && !wire::valid_utf8(rest)) {
      gap("has text that is not UTF-8; use bytes");
      return hex(R"({"$str":")", item, "\"}");
    }
    out_ += '"';
    const char* unwritten = item.data();
    for (const char& one : rest) {
      if (static_cast<unsigned char>(one) > 0x7f || is_plain(static_cast<unsigned char>(one)))
        continue;
      raw({unwritten, &one});
      unwritten = &one + 1;
      escape(one);
    }
    raw({unwritten, item.data() + item.size()});
    out_ += '"';
  }

  void escape(char one) {
    if (one == '\0') gap("has text with U+0000, which jsonb lacks; remove that");
    if (one == '"' || one == '\\' || (one == '\n' && style_.readable_escapes)) {
      out_ += '\\';
      out_ += one == '\n' ? 'n' : one;
    } else {
      one == '\x7f' && !style_.readable_escapes ? raw("\x7f") : hex("\\u00", {&one, 1}, "");
    }
  }

  void extension(const msgpack::object& item) {
    const msgpack::object_ext& ext = item.via.ext;
    const bool sized = ext.size == 4 || ext.size == 8 || ext.size == 12;
    if (ext.type() == -1 && style_.times != JsonTimes::extension &&
        (sized || style_.gaps == JsonGaps::refused)) {
      if (time(item.as<std::timespec>())) return;
      gap("is a time outside the years 0 to 9999; use null");
    }
    gap("is a MessagePack extension; use a plain value");
    hex("{\"$ext\":[" + std::to_string(ext.type()) + ",\"", {ext.data(), ext.size}, "\"]}");
  }

  // False: RFC 3339 cannot express it.
  bool time(std::timespec instant) {
    std::tm utc{};
    if (instant.tv_sec < -62'167'219'200 || instant.tv_sec > 253'402'300'799 ||
        instant.tv_nsec > 999'999'999 || ::gmtime_r(&instant.tv_sec, &utc) == nullptr)
      return false;
    std::array<char, 112> line{};
    std::snprintf(line.data(), line.size(), "\"%04d-%02d-%02dT%02d:%02d:%02d.%09ld",
                  utc.tm_year + 1900, utc.tm_mon + 1, utc.tm_mday, utc.tm_hour, utc.tm_min,
                  utc.tm_sec, instant.tv_nsec);
    raw(line.data());
    if (style_.times == JsonTimes::shortest)
      out_.erase(out_.find_last_not_of('0') + (instant.tv_nsec == 0 ? 0 : 1));
    raw("Z\"");
    return true;
  }

  [[nodiscard]] bool fits_object(Entries entries) const {
    std::set<std::string_view> seen;
    for (const auto& [key, item] : entries) {
      if (key.type != msgpack::type::STR || !wire::valid_utf8(text_of(key))) return false;
      if (style_.distinct_keys && !seen.insert(text_of(key)).second) return false;
    }
    return entries.size() != 1 || !is_json_form(text_of(entries[0].key));
  }

  void map(Entries entries, int depth) {
    if (style_.gaps == JsonGaps::forms && !fits_object(entries)) {
      for (const msgpack::object_kv& entry : entries) {
        raw(&entry == entries.data() ? "{\"$map\":[[" : "],[");
        value(entry.key, depth);
        out_ += ',';
        value(entry.val, depth);
      }
      return raw("]]}");
    }
    out_ += '{';
    for (const msgpack::object_kv& entry : entries) {
      if (&entry != entries.data()) separate(',');
      member(entry, depth);
    }
    out_ += '}';
  }

  void member(const msgpack::object_kv& entry, int depth) {
    const bool numbered = entry.key.type == msgpack::type::POSITIVE_INTEGER ||
                          entry.key.type == msgpack::type::NEGATIVE_INTEGER;
    if (!numbered && entry.key.type != msgpack::type::STR)
      gap("has a key that is neither text nor an integer; use text");
    const std::size_t name = out_.size() + 1;
    if (numbered) out_ += '"';
    value(entry.key, depth);
    if (numbered) out_ += '"';
    const std::size_t length = out_.size() - name - 1;
    separate(':');
    try {
      value(entry.val, depth);
    } catch (UnfitForJson& unfit) {
      unfit.path.insert(0, out_, name, length).insert(0, 1, '.');
      throw;
    }
  }

  std::string& out_;
  JsonStyle style_;
};

}  // namespace

void write_json(std::string& out, const msgpack::object& value, const JsonStyle& style) {
  JsonWriter(out, style).value(value, 0);
}

}  // namespace shardbus::detail
