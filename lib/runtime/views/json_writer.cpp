// From a packed view to JSON.
#include <charconv>
#include <cmath>
#include <cstdio>
#include <ctime>
#include <span>

#include "runtime/views/view_json.hpp"
#include "shardbus/codec.hpp"
#include "wire/cursor.hpp"

namespace shardbus::runtime {
namespace {

struct UnfitValue {
  const char* problem;
  std::string path{};
};

// Throws UnfitValue.
class JsonWriter {
 public:
  explicit JsonWriter(std::string& out) : out_(out) {}

  void value(const msgpack::object& item, int depth) {
    if (depth > kViewDepthMax) throw UnfitValue{"is nested more than 24 deep; flatten it"};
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
        return real(static_cast<float>(item.via.f64));
      case msgpack::type::FLOAT64:
        return real(item.via.f64);
      case msgpack::type::STR:
        return text({item.via.str.ptr, item.via.str.size});
      case msgpack::type::BIN:
        raw(R"({"$bin":")");
        for (const char byte : std::span(item.via.bin.ptr, item.via.bin.size)) hex(byte);
        return raw("\"}");
      case msgpack::type::EXT:
        return time(item);
      case msgpack::type::ARRAY:
        out_ += '[';
        for (std::uint32_t i = 0; i < item.via.array.size; ++i) {
          if (i > 0) out_ += ',';
          value(item.via.array.ptr[i], depth + 1);
        }
        return raw("]");
      case msgpack::type::MAP:
        out_ += '{';
        for (std::uint32_t i = 0; i < item.via.map.size; ++i) {
          if (i > 0) out_ += ',';
          member(item.via.map.ptr[i], depth + 1);
        }
        return raw("}");
    }
  }

 private:
  void raw(std::string_view piece) { out_ += piece; }
  void hex(char byte) {
    constexpr std::string_view kDigits = "0123456789abcdef";
    out_ += kDigits[static_cast<unsigned char>(byte) / 16];
    out_ += kDigits[static_cast<unsigned char>(byte) % 16];
  }

  template <class Number>
  void number(Number item) {
    std::array<char, 32> digits{};
    raw({digits.data(), std::to_chars(digits.data(), digits.data() + digits.size(), item).ptr});
  }

  template <class Float>
  void real(Float item) {
    if (!std::isfinite(item)) throw UnfitValue{"is NaN or infinite, which JSON lacks; use null"};
    const std::size_t start = out_.size();
    number(item);
    if (out_.find_first_of(".e", start) == std::string::npos) raw(".0");
  }

  void text(std::string_view item) {
    if (!wire::valid_utf8(item)) throw UnfitValue{"has text that is not UTF-8; use bytes"};
    out_ += '"';
    for (const char one : item) {
      if (one == '\0') throw UnfitValue{"has text with U+0000, which jsonb lacks; remove that"};
      if (static_cast<unsigned char>(one) < ' ') {
        raw("\\u00");
        hex(one);
        continue;
      }
      if (one == '"' || one == '\\') out_ += '\\';
      out_ += one;
    }
    out_ += '"';
  }

  // Of one width, so that SQL can sort it as text.
  void time(const msgpack::object& item) {
    if (item.via.ext.type() != -1)
      throw UnfitValue{"is a MessagePack extension; use a plain value"};
    const auto instant = item.as<std::timespec>();
    std::tm utc{};
    if (instant.tv_sec < -62'167'219'200 || instant.tv_sec > 253'402'300'799 ||
        instant.tv_nsec > 999'999'999 || ::gmtime_r(&instant.tv_sec, &utc) == nullptr)
      throw UnfitValue{"is a time outside the years 0 to 9999; use null"};
    std::array<char, 112> line{};
    std::snprintf(line.data(), line.size(), "\"%04d-%02d-%02dT%02d:%02d:%02d.%09ldZ\"",
                  utc.tm_year + 1900, utc.tm_mon + 1, utc.tm_mday, utc.tm_hour, utc.tm_min,
                  utc.tm_sec, instant.tv_nsec);
    raw(line.data());
  }

  void member(const msgpack::object_kv& pair, int depth) {
    const bool numbered = pair.key.type == msgpack::type::POSITIVE_INTEGER ||
                          pair.key.type == msgpack::type::NEGATIVE_INTEGER;
    if (!numbered && pair.key.type != msgpack::type::STR)
      throw UnfitValue{"has a key that is neither text nor an integer; use text"};
    const std::size_t name = out_.size() + 1;
    if (numbered) out_ += '"';
    value(pair.key, depth);
    raw(numbered ? "\":" : ":");
    const std::size_t length = out_.size() - name - 2;
    try {
      value(pair.val, depth);
    } catch (UnfitValue& unfit) {
      unfit.path.insert(0, out_, name, length).insert(0, 1, '.');
      throw;
    }
  }

  std::string& out_;
};

Status view_too_large(std::size_t bytes) {
  return {Errc::too_large, "the view has " + std::to_string(bytes) +
                               " bytes, and the limit is 64 KiB; return fewer fields"};
}

}  // namespace

Result<std::string> view_to_json(std::string_view packed) {
  std::string json;
  if (packed == pack_nothing()) return json;
  if (packed.size() > kViewBytesMax) return view_too_large(packed.size());
  try {
    wire::Cursor whole(packed);
    whole.skip(std::uint64_t{2} * whole.map());
    if (!whole.ok() || whole.remaining() > 0)
      throw UnfitValue{"is not a map; return named fields, or null for no view"};
    msgpack::zone zone(detail::kUnpackZone);
    json.reserve(2 * packed.size());
    JsonWriter(json).value(detail::payload_tree(zone, packed, true), 0);
  } catch (const UnfitValue& unfit) {
    return Status(Errc::handler_failed, "view()" + unfit.path + " " + unfit.problem);
  } catch (const std::exception& error) {
    return Status(Errc::handler_failed, std::string("view() cannot be decoded: ") + error.what());
  }
  if (json.size() > kViewBytesMax) return view_too_large(json.size());
  return json;
}

}  // namespace shardbus::runtime
