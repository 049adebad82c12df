#include "http/preview.hpp"

#include <array>
#include <charconv>

#include "http/text.hpp"
#include "shardbus/codec.hpp"

namespace shardbus::http {

namespace {

// Stops the parser at the limit, so that neither depth nor a declared size costs anything.
class PreviewWriter : public msgpack::null_visitor {
 public:
  PreviewWriter(std::string& text, std::size_t limit) : text_(text), limit_(limit) {}

  bool visit_nil() { return add("null"); }
  bool visit_boolean(bool value) { return add(value ? "true" : "false"); }
  bool visit_positive_integer(std::uint64_t value) { return number(value); }
  bool visit_negative_integer(std::int64_t value) { return number(value); }
  bool visit_float32(float value) { return number(value); }
  bool visit_float64(double value) { return number(value); }
  bool visit_str(const char* data, std::uint32_t size) {
    add("\"");
    for (const char c : std::string_view(data, size).substr(0, limit_)) {
      if (c == '"' || c == '\\') text_ += '\\';
      text_ += c;
    }
    return add("\"");
  }
  bool visit_bin(const char* data, std::uint32_t size) { return hex("bin", {data, size}); }
  bool visit_ext(const char* data, std::uint32_t size) { return hex("ext", {data, size}); }
  bool start_array(std::uint32_t /*size*/) { return add("["); }
  bool start_array_item() { return text_.back() == '[' || add(", "); }
  bool end_array() { return add("]"); }
  bool start_map(std::uint32_t /*size*/) { return add("{"); }
  bool start_map_key() { return text_.back() == '{' || add(", "); }
  bool end_map_key() { return add(": "); }
  bool end_map() { return add("}"); }

  bool hex(const std::string& kind, std::string_view bytes) {
    return add(kind + "(" + to_hex(bytes.substr(0, limit_)) + ")");
  }

 private:
  bool add(std::string_view part) { return text_.append(part).size() <= limit_; }

  template <class T>
  bool number(T value) {
    std::array<char, 32> digits{};
    return add({digits.data(), std::to_chars(digits.begin(), digits.end(), value).ptr});
  }

  std::string& text_;
  std::size_t limit_;
};

}  // namespace

std::string preview(std::string_view bytes, std::size_t limit) {
  if (bytes.empty()) return "null";
  std::string text;
  PreviewWriter writer(text, limit);
  std::size_t end = 0;
  const bool whole = msgpack::parse(bytes.data(), bytes.size(), end, writer) && end == bytes.size();
  if (!whole && text.size() <= limit) {
    text.clear();
    writer.hex("raw", bytes);
  }
  if (text.size() <= limit) return as_utf8(text);
  while (limit > 0 && (static_cast<unsigned char>(text[limit]) & 0xc0U) == 0x80U) --limit;
  return as_utf8(text.substr(0, limit)) + "…";
}

}  // namespace shardbus::http
