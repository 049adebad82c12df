// Scans only what json_writer.cpp writes, which has no spaces and three kinds of escape.
#include <algorithm>
#include <charconv>

#include "runtime/views/view_json.hpp"
#include "shardbus/detail/json_packer.hpp"
#include "wire/text.hpp"

namespace shardbus::runtime {
namespace {

template <class Number, class... Base>
bool read_whole(std::string_view text, Number& number, Base... base) {
  const auto result = std::from_chars(text.data(), text.data() + text.size(), number, base...);
  return result.ec == std::errc() && result.ptr == text.data() + text.size();
}

// Its functions return false for anything else.
class JsonReader {
 public:
  JsonReader(std::string_view json, detail::JsonPacker& out) : rest_(json), out_(out) {}

  bool document() { return take('{') && container(true, 0) && rest_.empty(); }

 private:
  bool take(char sign) {
    if (!rest_.starts_with(sign)) return false;
    rest_.remove_prefix(1);
    return true;
  }
  bool take(std::string_view token) {
    if (!rest_.starts_with(token)) return false;
    rest_.remove_prefix(token.size());
    return true;
  }

  bool value(int depth) {
    if (depth > kViewDepthMax) return false;
    if (take('"')) return text() && out_.string(text_);
    if (take('[')) return container(false, depth);
    if (take('{')) return bytes() || container(true, depth);
    if (take("null")) return out_.null();
    if (take("true")) return out_.boolean(true);
    return take("false") ? out_.boolean(false) : number();
  }

  bool container(bool is_map, int depth) {
    out_.open();
    for (bool first = true; !take(is_map ? '}' : ']'); first = false) {
      if (!first && !take(',')) return false;
      if (is_map && !(take('"') && text() && out_.key(text_) && take(':'))) return false;
      if (!value(depth + 1)) return false;
    }
    return is_map ? out_.end_object() : out_.end_array();
  }

  bool take_hex_byte() {
    unsigned char byte = 0;
    if (rest_.size() < 2 || !read_whole(rest_.substr(0, 2), byte, 16)) return false;
    rest_.remove_prefix(2);
    scratch_ += static_cast<char>(byte);
    return true;
  }

  template <char... Ends>
  std::string_view take_before() {
    const auto ends = [](char one) { return ((one == Ends) || ...); };
    const std::string_view part(rest_.begin(), std::find_if(rest_.begin(), rest_.end(), ends));
    rest_.remove_prefix(part.size());
    return part;
  }

  // Sets `text_`, which is a copy only if it has escapes.
  bool text() {
    text_ = take_before<'"', '\\'>();
    if (rest_.starts_with('\\')) {
      for (scratch_ = text_; take('\\'); scratch_ += take_before<'"', '\\'>()) {
        if (const char* sign = rest_.data(); take('"') || take('\\')) {
          scratch_ += *sign;
        } else if (!take("u00") || !take_hex_byte()) {
          return false;
        }
      }
      text_ = scratch_;
    }
    return take('"') && wire::valid_utf8(text_);
  }

  // Takes nothing unless the whole object stands for bytes.
  bool bytes() {
    const std::string_view start = rest_;
    if (!take(R"("$bin":")")) return false;
    scratch_.clear();
    while (take_hex_byte()) continue;
    if (!take("\"}")) {
      rest_ = start;
      return false;
    }
    return out_.binary(scratch_);
  }

  bool number() {
    const std::string_view digits = take_before<',', ']', '}'>();
    if (std::uint64_t natural = 0; read_whole(digits, natural))
      return out_.number_unsigned(natural);
    if (std::int64_t whole = 0; read_whole(digits, whole)) {
      const bool small = whole >= INT32_MIN;  // TypeScript reads 64 bits as a bigint
      return out_.fixed(small ? '\xd2' : '\xd3', static_cast<std::uint64_t>(whole), small ? 4 : 8);
    }
    double real = 0;
    return read_whole(digits, real) && out_.real(real);
  }

  std::string_view text_;
  std::string_view rest_;
  detail::JsonPacker& out_;
  std::string scratch_;
};

}  // namespace

Result<std::string> view_from_json(std::string_view json) {
  detail::JsonPacker packer(detail::JsonObjects::plain, json.size());
  if (json.size() <= kViewBytesMax && JsonReader(json, packer).document()) return packer.take();
  return Status(Errc::store_corrupt, "a stored view is damaged");
}

}  // namespace shardbus::runtime
