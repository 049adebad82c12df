// Reads only what json_writer.cpp writes, which has no spaces and three kinds of escape.
#include <bit>
#include <charconv>

#include "runtime/views/view_json.hpp"
#include "wire/text.hpp"
#include "wire/writer.hpp"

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
  JsonReader(std::string_view json, std::string& out) : rest_(json), out_(out) {}

  bool document() { return take("{") && container(true, 0) && rest_.empty(); }

 private:
  bool take(std::string_view token) {
    if (!rest_.starts_with(token)) return false;
    rest_.remove_prefix(token.size());
    return true;
  }

  bool literal(std::string_view token, char packed) {
    if (!take(token)) return false;
    out_ += packed;
    return true;
  }

  bool value(int depth) {
    if (depth > kViewDepthMax) return false;
    if (take("\"")) return text();
    if (take("[")) return container(false, depth);
    if (take("{")) return bytes() || container(true, depth);
    return literal("null", '\xc0') || literal("false", '\xc2') || literal("true", '\xc3') ||
           number();
  }

  bool container(bool is_map, int depth) {
    const std::size_t start = out_.size();
    std::size_t count = 0;
    for (; !take(is_map ? "}" : "]"); ++count) {
      if (count > 0 && !take(",")) return false;
      if (is_map && !(take("\"") && text() && take(":"))) return false;
      if (!value(depth + 1)) return false;
    }
    std::string head;
    is_map ? wire::Writer(head).map(count) : wire::Writer(head).array(count);
    out_.insert(start, head);
    return true;
  }

  bool take_hex_byte() {
    unsigned char byte = 0;
    if (rest_.size() < 2 || !read_whole(rest_.substr(0, 2), byte, 16)) return false;
    rest_.remove_prefix(2);
    scratch_ += static_cast<char>(byte);
    return true;
  }

  bool text() {
    scratch_.clear();
    while (!take("\"")) {
      if (take("\\u00")) {
        if (!take_hex_byte()) return false;
        continue;
      }
      if (rest_.empty() || (take("\\") && rest_.find_first_of("\"\\") != 0)) return false;
      scratch_ += rest_.front();
      rest_.remove_prefix(1);
    }
    wire::Writer(out_).str(scratch_);
    return wire::valid_utf8(scratch_);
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
    wire::Writer(out_).bin(scratch_);
    return true;
  }

  bool number() {
    const std::string_view digits = rest_.substr(0, rest_.find_first_of(",]}"));
    rest_.remove_prefix(digits.size());
    if (std::uint64_t natural = 0; read_whole(digits, natural)) {
      wire::Writer(out_).uint(natural);
    } else if (std::int32_t small = 0; read_whole(digits, small)) {
      fixed('\xd2', static_cast<std::uint32_t>(small), 4);  // TypeScript reads 64 bits as a bigint
    } else if (std::int64_t large = 0; read_whole(digits, large)) {
      fixed('\xd3', static_cast<std::uint64_t>(large), 8);
    } else if (double real = 0; read_whole(digits, real)) {
      fixed('\xcb', std::bit_cast<std::uint64_t>(real), 8);
    } else {
      return false;
    }
    return true;
  }

  void fixed(char head, std::uint64_t bits, unsigned width) {
    out_ += head;
    while (width-- > 0) out_ += static_cast<char>(bits >> (8 * width));
  }

  std::string_view rest_;
  std::string& out_;
  std::string scratch_;
};

}  // namespace

Result<std::string> view_from_json(std::string_view json) {
  std::string packed;
  packed.reserve(json.size());
  if (json.size() <= kViewBytesMax && JsonReader(json, packed).document()) return packed;
  return Status(Errc::store_corrupt, "a stored view is damaged");
}

}  // namespace shardbus::runtime
